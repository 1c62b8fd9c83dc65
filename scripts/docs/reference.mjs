// Reference pages that tell what a table of the code says. Build first.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { SETTING_HELP, settingShapes } from '../../apps/deliveryd/dist/setting-help.js';
import { environmentName } from '../../apps/deliveryd/dist/settings.js';
import { spaceNames } from '../../packages/protocol/dist/index.js';
import { streamSpecs } from '../../packages/space/dist/index.js';
import { root } from './blocks.mjs';

const NS_PER_S = 1_000_000_000;
const HOUR_S = 3_600;
const cell = (text) => String(text).replaceAll('|', '\\|');
const row = (...cells) => `| ${cells.map(cell).join(' | ')} |`;
const page = (...lines) => `${lines.join('\n')}\n`;

function valuesOf({ type, enum: some, minimum, maximum, items, anyOf }) {
  if (some !== undefined) return some.map((v) => `\`${v}\``).join(', ');
  if (type === 'array' || anyOf !== undefined)
    return items?.type === 'integer'
      ? 'numbers, with commas between'
      : 'texts, with commas between';
  if (type !== 'integer') return type === 'boolean' ? '`1`, `true`, `0` or `false`' : 'text';
  return maximum < Number.MAX_SAFE_INTEGER ? `${minimum} to ${maximum}` : `from ${minimum}`;
}

export function renderSettings() {
  const properties = settingShapes();
  return page(
    '# Settings of the daemon',
    '',
    'Generated from `apps/deliveryd/src/settings.ts`. Each comes from the flag of `deliveryd`, else the',
    'environment, else the JSON file of `--config` (or `DELIVERYD_CONFIG`) under the name in the first column,',
    'else the default. An unknown name is refused. Names that end in `Ms` are milliseconds.',
    '',
    '| name | environment | values | default | what it is |',
    '| --- | --- | --- | --- | --- |',
    ...Object.entries(SETTING_HELP).map(([name, help]) => {
      const { default: value } = properties[name];
      const shown = value === undefined || value.length === 0 ? '' : `\`${value}\``;
      const from = `\`${environmentName(name)}\``;
      return row(`\`${name}\``, from, valuesOf(properties[name]), shown, help);
    }),
  );
}

/** 6 s, 24 h, 31 d */
function duration(ns) {
  const seconds = ns / NS_PER_S;
  if (seconds < HOUR_S) return `${seconds} s`;
  const hours = seconds / HOUR_S;
  return hours > 48 ? `${hours / 24} d` : `${hours} h`;
}

const limitsOf = ({ max_age, max_bytes, max_msgs_per_subject: perSubject }) =>
  [
    ...(max_age > 0 ? [duration(max_age)] : []),
    ...(max_bytes > 0 ? [`${max_bytes / 2 ** 20} MiB`] : []),
    ...(perSubject > 0 ? [`${perSubject} a subject`] : []),
  ].join(', ');

export const renderStreams = () =>
  page(
    '# Streams and buckets',
    '',
    'Generated from `packages/space/src/streams.ts`, for the space `main`. What lies in the vault decides;',
    'no agent has a credential there. What holds *the truth* is never made anew by `cotal up`: where it is',
    'missing beside registers that name members, `up` refuses.',
    '',
    '| name | account | subjects | keeps at most | the truth |',
    '| --- | --- | --- | --- | --- |',
    ...streamSpecs(spaceNames('main')).map(({ account, config, truth }) =>
      row(
        `\`${config.name}\``,
        account,
        config.subjects.map((s) => `\`${s}\``).join(' '),
        limitsOf(config),
        truth ? 'yes' : '',
      ),
    ),
  );

/** Title and place of every record of a decision. */
export function renderDecisions() {
  const folder = path.join(root, 'docs/adr');
  const files = readdirSync(folder).filter((f) => /^\d{4}-.*\.md$/.test(f));
  return page(
    '# Decisions',
    '',
    'Generated from the records in this folder. Each says what was found, what was decided and what follows.',
    '',
    ...files.map((f) => {
      const [, title] = /^# (.*)$/m.exec(readFileSync(path.join(folder, f), 'utf8'));
      return `- [${title}](${f})`;
    }),
  );
}

/** Which errors end a program with which code. */
export function renderExitCodes(errors) {
  const codes = new Map();
  for (const [code, { exitCode }] of Object.entries(errors))
    codes.set(exitCode, [...(codes.get(exitCode) ?? []), `\`${code}\``]);
  return [
    '',
    '## By exit code',
    '',
    '| exit | errors |',
    '| --- | --- |',
    ...[...codes].sort(([a], [b]) => a - b).map(([exit, names]) => row(exit, names.join(', '))),
  ];
}
