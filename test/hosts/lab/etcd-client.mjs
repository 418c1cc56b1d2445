/**
 * An application of the lab's cluster, on the lab's network, over gRPC. With authentication, etcd's JSON gateway would reject its certificate.
 *
 *     etcd-client.mjs STATE OWN_ADDRESS PREFIX PAUSE_MS ADDRESS...
 *
 * It writes through every member until its input ends, with a pause after each write, and prints a line for each key that was
 * acknowledged: `w ADDRESS KEY`. A write that was not is never repeated: the next one is another key. A line of its input is
 * a question to one member, `NUMBER WHAT ADDRESS [ARGUMENT]`, answered by `a NUMBER JSON` or `e NUMBER MESSAGE`. STATE is the
 * coordinator's state directory.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { connect as connectTls } from 'node:tls';
import { encodeMessage, ProtobufMessage } from '@etcd-agent/etcd';

const writeMsMax = 1_000;
const readMsMax = 10_000;
const lookMsMax = 2_000;

const [state, localAddress, prefix, pauseMs, ...addresses] = process.argv.slice(2);
/** By address and method, so that a question that times out fails no write. */
const sessions = new Map();
const credentials = {
  ca: readFileSync(join(state, 'ca', 'etcd-root-ca.pem')),
  cert: readFileSync(join(state, 'admin', 'etcd-client.pem')),
  key: readFileSync(join(state, 'admin', 'etcd-client-key.pem')),
};

const questions = {
  /** Its keys, after a linearizable read through it. */
  keys: keysAt,
  /** Its own list of the members. */
  members: async (address) => {
    const reply = await call(address, 'Cluster/MemberList', encodeMessage(), lookMsMax);
    const members = reply.messages(2).map((member) => ({
      ID: member.decimal(1),
      name: member.text(2) || undefined,
      peerURLs: member.texts(3),
      isLearner: member.flag(5) || undefined,
    }));
    return { members };
  },
  status: async (address) => {
    const reply = await call(address, 'Maintenance/Status', encodeMessage(), lookMsMax);
    const header = { member_id: reply.message(1).decimal(2), revision: reply.message(1).decimal(3) };
    return { header, leader: reply.flag(4) ? reply.decimal(4) : undefined };
  },
  /** Of all keys as it has them at a revision. etcd's own hash is of what a member holds at its own moment. */
  hash: async (address, revision) => {
    const all = encodeMessage('\0', '\0', undefined, BigInt(revision));
    const reply = await call(address, 'KV/Range', all, readMsMax);
    return createHash('sha256')
      .update(Buffer.concat(reply.repeated(2)))
      .digest('hex');
  },
};

let ended = false;
createInterface({ input: process.stdin })
  .on('line', answer)
  .on('close', () => {
    ended = true;
  });
await Promise.all(addresses.map((address) => writeThrough(address, () => ended)));
for (const session of sessions.values()) session.destroy();

async function answer(line) {
  const [number, what, address, argument] = line.split(' ');
  try {
    process.stdout.write(`a ${number} ${JSON.stringify(await questions[what](address, argument))}\n`);
  } catch (error) {
    process.stdout.write(`e ${number} ${error.message.replace(/\s+/g, ' ')}\n`);
  }
}

async function writeThrough(address, ended) {
  for (let at = 0; !ended(); at += 1) {
    const key = `${prefix}${address}/${String(at).padStart(6, '0')}`;
    try {
      await call(address, 'KV/Put', encodeMessage(key, String(at)), writeMsMax);
      process.stdout.write(`w ${address} ${key}\n`);
    } catch {
      // It was not acknowledged, so nothing is owed.
    }
    await new Promise((resolve) => setTimeout(resolve, Number(pauseMs)));
  }
}

async function keysAt(address) {
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  const keysOnly = encodeMessage(prefix, end, ...Array(5).fill(undefined), 1n);
  return (await call(address, 'KV/Range', keysOnly, readMsMax)).messages(2).map((kv) => kv.text(1));
}

function sessionFor(address, method) {
  const name = `${address} ${method}`;
  const open = sessions.get(name);
  if (open !== undefined && !open.closed && !open.destroyed) return open;
  const socket = connectTls({
    host: address,
    port: 2379,
    localAddress,
    ALPNProtocols: ['h2'],
    ...credentials,
  });
  // The call reports the error.
  const session = connect(`https://${address}:2379`, { createConnection: () => socket }).on(
    'error',
    () => {},
  );
  sessions.set(name, session);
  return session;
}

function call(address, method, body, timeoutMs) {
  return new Promise((resolve, reject) => {
    const session = sessionFor(address, method);
    const sent = session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    const chunks = [];
    const result = {};
    const timer = setTimeout(() => {
      reject(new Error('no answer'));
      session.destroy();
    }, timeoutMs);
    for (const event of ['response', 'trailers']) sent.on(event, (headers) => Object.assign(result, headers));
    sent.on('data', (chunk) => chunks.push(chunk));
    sent.on('error', reject);
    sent.on('close', () => {
      clearTimeout(timer);
      if (result['grpc-status'] === '0') resolve(new ProtobufMessage(Buffer.concat(chunks).subarray(5)));
      else reject(new Error(result['grpc-message'] ?? 'the connection was closed'));
    });
    const frame = Buffer.alloc(5);
    frame.writeUInt32BE(body.length, 1);
    sent.end(Buffer.concat([frame, body]));
  });
}
