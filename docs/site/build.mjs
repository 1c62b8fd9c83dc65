// All pages and the API of every package as one site with a search that needs no server: open
// site/index.html. Build first. Ends with 1 where a link leads nowhere.
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Application, Converter, ReflectionKind } from 'typedoc';

const root = fileURLToPath(new URL('../../', import.meta.url));
const at = (...places) => places.map((p) => path.join(root, p));
const GUIDES = ['agents-in-any-language', 'deploying', 'embedding', 'moving', 'operating'];
const FIRST = ['tutorial', 'concepts', 'guarantees', 'limits'];
const reference = readdirSync(path.join(root, 'docs/reference')).map((f) => path.parse(f).name);

/** Where a page stands in the list, by its file's name. */
function groupOf(name, title) {
  if (FIRST.includes(name)) return 'Start here';
  if (GUIDES.includes(name)) return 'Guides';
  if (reference.includes(name)) return 'Reference';
  if (/^\d{4}-/.test(name)) return 'Decisions';
  return title.startsWith('@') ? 'Packages' : 'Inside';
}

const app = await Application.bootstrap({
  name: 'plane3',
  entryPoints: at(
    'packages/!(testkit)/dist/{index,memory/index,nats/index,contract/index}.d.ts',
    'apps/deliveryd/dist/index.d.ts',
  ),
  tsconfig: path.join(root, 'docs/site/tsconfig.json'),
  skipErrorChecking: true, // `tsc -b` has done it
  readme: path.join(root, 'README.md'),
  projectDocuments: at(
    'docs/*.md',
    'docs/reference/*.md',
    'docs/adr/*.md',
    'packages/!(testkit)/README.md',
    'apps/*/README.md',
  ),
  out: path.join(root, 'site'),
  excludeExternals: true,
  excludePrivate: true,
  disableSources: true,
  githubPages: false,
  headings: { readme: false, document: false },
  searchInComments: true,
  searchInDocuments: true,
  groupOrder: ['Start here', 'Guides', 'Reference', 'Packages', 'Modules', 'Inside', 'Decisions'],
  navigation: { includeGroups: true, includeFolders: false },
  validation: { notExported: false, invalidLink: true, invalidPath: true },
});

app.converter.on(Converter.EVENT_CREATE_DOCUMENT, (_, page) => {
  const text = page.content.map((part) => part.text).join('');
  const title = /^# (.*)$/m.exec(text)?.[1] ?? page.name;
  page.frontmatter.group = groupOf(path.basename(page.name), title);
  page.name = title;
});
// `packages/reader/dist/nats` is what somebody imports as `@plane3/reader/nats`.
app.converter.on(Converter.EVENT_CREATE_DECLARATION, (_, module) => {
  if (module.kindOf(ReflectionKind.Module))
    module.name = module.name.replace(/^.*?([\w-]+)\/dist/, '@plane3/$1');
});

const project = await app.convert();
if (project === undefined) process.exit(1);
app.validate(project);
await app.generateOutputs(project);
if (app.logger.hasErrors() || app.logger.hasWarnings()) process.exitCode = 1;
