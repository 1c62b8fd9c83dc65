// An agent with a socket, a key and JSON: no client library. It shows each line that it sends and
// gets, so that the same can be written in any language.
//   cotal agent export alice
//   node examples/5-bare-agent.mjs alice.agent.json <channel> [text]
import { createPrivateKey, randomUUID, sign } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { connect as connectTls } from 'node:tls';

const [file, channel, text] = process.argv.slice(2);
const { server, tls, lifecycle, creds } = JSON.parse(readFileSync(file, 'utf8'));
const [owner, actor, uid] = lifecycle.split('.');
const me = { id: `${owner}.${actor}`, name: actor };
const P = 'cotal.main';
const ANSWER_MS = 5_000;

// A credential file has a token, which the broker trusts, and the seed of the key that it names.
const part = (name) => new RegExp(`BEGIN ${name}-+\\s+(\\S+)`).exec(creds)[1];
const jwt = part('NATS USER JWT');
const userKey = JSON.parse(Buffer.from(jwt.split('.')[1], 'base64url')).sub;

/** For one answer. Whoever can guess it can have the broker send anything there. */
const newInbox = () => `_INBOX_${userKey}.${randomUUID()}`;

/** The seed is base32: two bytes that say what it is, the 32 of the key, two of a checksum. */
function keyOf(seed) {
  const bits = [...seed].map((c) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(c).toString(2));
  const bytes = bits
    .map((b) => b.padStart(5, '0'))
    .join('')
    .match(/.{8}/g);
  const raw = Buffer.from(bytes.map((b) => Number.parseInt(b, 2))).subarray(2, 34);
  const pkcs8 = Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), raw]);
  return createPrivateKey({ key: pkcs8, format: 'der', type: 'pkcs8' });
}

const url = new URL(server.split(',')[0]);
let socket = net.connect(Number(url.port), url.hostname);
const listeners = new Map();
let buffer = Buffer.alloc(0);
let nextSid = 1;

const shown = (line) => (line.length > 400 ? `${line.slice(0, 400)}…` : line);
function send(line, payload) {
  console.log(`→ ${shown(line)}${payload === undefined ? '' : `\n  ${shown(payload)}`}`);
  socket.write(payload === undefined ? `${line}\r\n` : `${line}\r\n${payload}\r\n`);
}

const publish = (subject, payload, reply = '') =>
  send(`PUB ${subject} ${reply}${reply && ' '}${Buffer.byteLength(payload)}`, payload);

/** The next message on a subject, or an error when none comes in time. */
function next(subject) {
  const sid = nextSid++;
  send(`SUB ${subject} ${sid}`);
  send(`UNSUB ${sid} 1`);
  return new Promise((ok, fail) => {
    const timer = setTimeout(() => fail(new Error(`nothing on ${subject}`)), ANSWER_MS);
    listeners.set(String(sid), (message) => {
      clearTimeout(timer);
      ok(message);
    });
  });
}

/** `MSG subject sid [reply] bytes`, `HMSG subject sid [reply] header-bytes bytes`, or one line. */
function read() {
  for (;;) {
    const end = buffer.indexOf('\r\n');
    if (end < 0) return;
    const line = buffer.toString('utf8', 0, end);
    const words = line.split(' ');
    const isMessage = words[0] === 'MSG' || words[0] === 'HMSG';
    const bytes = isMessage ? Number(words.at(-1)) : -2;
    if (buffer.length < end + 4 + bytes) return;
    const content = buffer.subarray(end + 2, end + 2 + Math.max(0, bytes));
    buffer = buffer.subarray(end + 4 + bytes);
    const headerBytes = words[0] === 'HMSG' ? Number(words.at(-2)) : 0;
    const body = content.toString('utf8', headerBytes);
    const headers = content.toString('utf8', 0, headerBytes);
    console.log(
      `← ${shown(line)}${isMessage ? `\n  ${shown(headers.trim().replaceAll('\r\n', '\n  '))}${headers && '\n  '}${shown(body)}` : ''}`,
    );
    if (line === 'PING') send('PONG');
    if (line.startsWith('-ERR')) throw new Error(line);
    if (words[0] === 'INFO') socket.emit('info', JSON.parse(line.slice(5)));
    const reply = words.length === (headerBytes > 0 ? 6 : 5) ? words[3] : undefined;
    if (isMessage) listeners.get(words[2])?.({ subject: words[1], headers, body, reply });
  }
}
function onData(chunk) {
  buffer = Buffer.concat([buffer, chunk]);
  read();
}
socket.on('data', onData);

/** Goes on within TLS, once the broker has proved who it is. What is left of the clear text counts for nothing. */
async function secure() {
  const host = tls.server_name ?? url.hostname;
  socket.off('data', onData);
  buffer = Buffer.alloc(0);
  socket = connectTls({ socket, ca: tls.ca, host, servername: net.isIP(host) ? '' : host });
  await once(socket, 'secureConnect');
  socket.on('data', onData);
}

/** A command of the delivery endpoint; the answer comes on a subject that only this agent may read. */
async function call(command, args, digests = {}) {
  const id = randomUUID();
  const answer = next(`${P}.ep.reply.*.*.*.${me.id}.${uid}.${id}`);
  const op = { endpoint: 'delivery', command, ...digests };
  const request = {
    v: 1,
    id,
    op,
    class: 'ephemeral',
    replyExpected: true,
    args,
    from: me,
    deadlineMs: ANSWER_MS,
  };
  publish(`${P}.ep.one.delivery.${command}.${me.id}.${uid}.${id}`, JSON.stringify(request));
  const reply = JSON.parse((await answer).body);
  if (!reply.ok) throw new Error(`${command}: ${reply.error.code}, ${reply.error.message}`);
  return reply.data;
}

// The file says whether there is TLS. The greeting does not: anybody can forge it.
if (tls?.handshake_first) await secure();
const [{ nonce }] = await once(socket, 'info');
if (tls && !tls.handshake_first) await secure();
const sig = sign(null, Buffer.from(nonce), keyOf(part('USER NKEY SEED'))).toString('base64url');
send(
  `CONNECT ${JSON.stringify({ verbose: false, pedantic: false, headers: true, no_responders: true, jwt, sig, lang: 'none', version: '0', protocol: 1 })}`,
);

// What each command takes and gives, with the digests that its calls must name.
const { clusters } = await call('describe');
const commands = clusters.flatMap((c) => c.commands);
const { inputDigest, outputDigest } = commands.find((c) => c.name === 'join');
await call('join', { channel }, { inputDigest, outputDigest });

if (text !== undefined) {
  const id = randomUUID();
  const inbox = newInbox();
  const answer = next(inbox);
  const message = {
    id,
    ts: Date.now(),
    space: 'main',
    from: me,
    channel,
    parts: [{ kind: 'text', text }],
  };
  publish(`${P}.chat.${me.id}.${channel}`, JSON.stringify(message), inbox);
  const { body } = await answer; // {"stream":"CHAT_main","seq":…}, or why not; empty: no stream is there
  if (!JSON.parse(body || '{}').seq) throw new Error(`not stored: ${body}`);
} else {
  const inbox = newInbox();
  const pulled = next(inbox);
  const durable = `dlv_${owner}-${actor}-${uid}`;
  const one = JSON.stringify({ batch: 1, expires: 4_000_000_000 }); // nanoseconds
  publish(`$JS.API.CONSUMER.MSG.NEXT.DLV_main.${durable}`, one, inbox);
  const { subject, headers, body, reply } = await pulled;
  const isMine = subject === `${P}.dlv.${me.id}.${uid}`;
  if (isMine && headers.includes('Cotal-Delivery-Frame: 1')) {
    console.log(`surfaced: ${JSON.parse(body).msg.parts[0].text}`);
    publish(reply, '+ACK'); // only now: until then it is owed, and comes again
  } else console.log('nothing waits');
}
send('PING');
await once(socket, 'data');
socket.end();
