/** Real agents post to a loopback receiver, over TLS with a private CA and through a proxy. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { beforeAll, expect, test } from 'vitest';
import { type BotRequest, chatBotPaths, mockChatBotResponse } from '../support/chat-bots.js';
import { describeOutcome, type TestNode, waitFor } from '../support/index.js';
import { listenOnFreePort, selfSignedCertificate, startConnectProxy } from '../support/s3-fault-proxy.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { powerOff, suspendEtcd, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

interface Message {
  readonly key: string;
  readonly status: string;
  readonly reporter: string;
}

/** Every secret contains this text. */
const marker = 'Zq7confidential';
const waitMs = 120_000;
const receiver = { port: 0, path: `/hook/${marker}?v=1`, hangs: false, hung: 0, messages: [] as Message[] };
const bots = { paths: chatBotPaths(marker), secret: `SEC${marker}`, shown: [] as string[] };
let world: HealingWorld;
let proxy: Awaited<ReturnType<typeof startConnectProxy>>;
let topology: string;
/** Everything that the coordinator has printed. */
let printed = '';

const file = (name: string) => join(world.cluster.dir, name);
const url = (path: string) => `https://127.0.0.1:${receiver.port}${path}\n`;
const nodes = () => world.nodes as [TestNode, TestNode, TestNode];

function withWebhook(dir: string, change: object = {}): string {
  const files = ['urlFile', 'authorizationFile', 'caFile', 'proxyAuthFile'].map((key) => [
    key,
    join(dir, key),
  ]);
  return `${topology}webhook: ${JSON.stringify({ ...Object.fromEntries(files), proxy: proxy.url, ...change })}\n`;
}

async function run(args: readonly string[], code = 0) {
  const outcome = await world.cluster.coordinator([...args, '-o', 'json'], { timeoutMs: waitMs });
  printed += outcome.stdout + outcome.stderr;
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  return JSON.parse(outcome.stdout || '{}');
}

function apply(text: string, code = 0) {
  world.cluster.writeTopology(text);
  return run(['apply', '-f', world.cluster.topologyFile, '--no-converge', '--yes'], code);
}

function received(key: string, status: string, { name }: TestNode): Promise<Message> {
  const matches = (each: Message) => each.key === key && each.status === status && each.reporter === name;
  return world.withEventsOnFailure(
    waitFor(`${key} (${status}) from ${name}`, () => receiver.messages.find(matches), waitMs),
  );
}

const outboxOf = ({ stateDir }: TestNode) => JSON.parse(readFileSync(join(stateDir, 'webhook.json'), 'utf8'));
const statusesOf = (key: string) =>
  receiver.messages.filter((each) => each.key === key).map(({ status }) => status);

/** Waits until no agent has an open problem or a queued message, and clears the received messages. */
async function noOpenProblems(): Promise<void> {
  const isIdle = (node: TestNode) => {
    const { firing, queue } = outboxOf(node);
    return firing.length + queue.length === 0;
  };
  await world.waitUntilHealthy(waitMs);
  await waitFor('no open problems', () => nodes().every(isIdle), waitMs);
  receiver.messages.length = 0;
}

/** Returns a function that waits until each agent has delivered a new message, or has left it to another agent. */
function watchDeliveries(agents: readonly TestNode[], key: string) {
  const count = (node: TestNode, status: string) =>
    eventLines(node).filter((line) => line.includes(`delivered ${key} (${status})`)).length;
  const before = agents.map((node) => ({
    node,
    firing: count(node, 'firing'),
    resolved: count(node, 'resolved'),
  }));
  return (status: 'firing' | 'resolved') =>
    world.withEventsOnFailure(
      waitFor(
        `${key} (${status})`,
        () => before.every((each) => count(each.node, status) > each[status]),
        waitMs,
      ),
    );
}

beforeAll(async () => {
  const pem = selfSignedCertificate();
  const server = createServer({ key: pem, cert: pem }, (request, response) => {
    if (receiver.hangs) return void receiver.hung++;
    const path = request.url ?? '';
    if (Object.values(bots.paths).some((each) => path.startsWith(each)))
      return void json(request).then(
        (body) => {
          const { answer, shown } = mockChatBotResponse(path, body as BotRequest, bots.secret);
          if (shown !== undefined) bots.shown.push(shown);
          response.end(JSON.stringify(answer));
        },
        () => {},
      );
    if (request.url !== receiver.path || request.headers.authorization !== `Bearer ${marker}`)
      return void response.writeHead(404).end(request.url);
    json(request).then(
      (message) => response.end(String(receiver.messages.push(message as Message))),
      () => {},
    );
  });
  const listening = await listenOnFreePort(server);
  receiver.port = listening.port;
  proxy = await startConnectProxy({ auth: `ops:${marker}` });
  world = await HealingWorld.start({
    arrange(cluster) {
      const contents = {
        urlFile: url(receiver.path),
        authorizationFile: `Bearer ${marker}\n`,
        caFile: pem.slice(pem.indexOf('-----BEGIN CERTIFICATE')),
        proxyAuthFile: `ops:${marker}\n`,
      };
      for (const [name, text] of Object.entries(contents)) writeFileSync(join(cluster.dir, name), text);
      topology = readFileSync(cluster.topologyFile, 'utf8');
      cluster.writeTopology(withWebhook(cluster.dir));
    },
  });
  return () => Promise.all([world.close(), listening.stop(), proxy.stop()]);
});

test('after the bootstrap, every agent can send a test message', async () => {
  await run(['webhook', 'test']);
  expect(
    receiver.messages
      .splice(0)
      .map(({ reporter }) => reporter)
      .sort(),
  ).toEqual(nodes().map(({ name }) => name));
  expect(proxy.requests).toHaveLength(3);
});

test('a wiped member is repaired while the webhook receiver hangs, and the notification is delivered after an agent restart', async () => {
  const [node] = nodes();
  receiver.hangs = true;
  await world.round(() => wipeDataDir(node, 'killed'), { repaired: [node] });
  await waitFor('a delivery attempt', () => receiver.hung > 0, waitMs);
  await node.terminateAgent('SIGTERM');
  // An agent that had waited for the receiver would have recorded the timeout.
  expect(eventLines(node).filter((line) => line.startsWith('failed webhook'))).toEqual([]);
  receiver.hangs = false;
  await node.startAgent();
  const message = await received(`test/repaired/${node.name}/${await world.memberId(node)}`, 'info', node);
  expect(message).toMatchObject({
    cluster: 'test',
    node: node.name,
    text: expect.stringContaining(node.name),
    next: expect.stringMatching(/^coordinator events /),
  });
  expect(receiver.messages.splice(0)).toEqual([message]);
});

test('imitations of DingTalk, Feishu and WeCom accept the test message, and a rejection inside HTTP 200 is a failure', async () => {
  const use = (path: string, secret: string) => {
    writeFileSync(file('urlFile'), url(path));
    writeFileSync(file('authorizationFile'), secret);
    return apply(withWebhook(world.cluster.dir));
  };
  await use(bots.paths.DingTalk, `${bots.secret}-old`);
  const problem = { message: expect.stringContaining('310000: sign not match') };
  expect((await run(['webhook', 'test'], 1)).agents).toMatchObject(
    nodes().map(() => ({ delivered: false, problem })),
  );
  expect((await run(['status'])).webhook.failures).toMatchObject(nodes().map(() => problem));
  for (const path of Object.values(bots.paths)) {
    await use(path, bots.secret);
    await run(['webhook', 'test']);
    expect(bots.shown.splice(0)).toEqual(
      nodes().map(() => expect.stringContaining('this is a test message')),
    );
  }
  writeFileSync(file('authorizationFile'), `Bearer ${marker}\n`);
});

test('a wrong URL appears in status and events, and correcting it restarts no etcd', async () => {
  const pids = world.cluster.etcdPids();
  await apply(withWebhook(world.cluster.dir, { url: url(receiver.path) }), 2);
  writeFileSync(file('urlFile'), `htps://${marker}`);
  await apply(withWebhook(world.cluster.dir), 2);
  writeFileSync(file('urlFile'), url(`/revoked/${marker}`));
  await apply(withWebhook(world.cluster.dir));
  await run(['webhook', 'test'], 1);
  writeFileSync(file('urlFile'), url(receiver.path));
  expect((await run(['status'])).webhook).toMatchObject({
    failures: nodes().map(({ name }) => ({ node: name, kind: 'notFound' })),
    unconfigured: nodes().map(({ name }) => name),
  });
  for (const node of nodes()) expect(eventLines(node).join('\n')).toMatch(/^failed webhook .*404/m);
  await apply(withWebhook(world.cluster.dir, { delay: '1s' }));
  expect(world.cluster.etcdPids()).toEqual(pids);
});

test('a rolling restart sends no notification, even if a member is down for longer than the webhook delay', async () => {
  await run(['restart', '--yes']);
  expect((await run(['status'])).webhook.firing).toEqual([]);
  expect(receiver.messages).toEqual([]);
});

test('a lost quorum sends firing and resolved notifications with the same deduplication key, even across an agent restart', async () => {
  const [first, second, third] = nodes();
  // Their agents cannot restart the hung members, because they are not running.
  await Promise.all([second.terminateAgent(), third.terminateAgent()]);
  for (const node of [second, third]) await suspendEtcd(node);
  await received('test/quorumLost', 'firing', first);
  await first.terminateAgent();
  for (const node of [second, third]) process.kill(node.etcdPid()!, 'SIGCONT');
  await Promise.all(nodes().map((node) => node.startAgent()));
  await waitFor('the end of the outage', () => statusesOf('test/quorumLost').includes('resolved'), waitMs);
});

test('a dead host is reported once and resolved once, although both surviving agents see it', async () => {
  const [first, second, third] = nodes();
  const key = `test/nodeUnreachable/${third.name}`;
  await noOpenProblems();
  const handled = watchDeliveries([first, second], key);
  await powerOff(third);
  await handled('firing');
  await third.startAgent();
  await handled('resolved');
  // On a busy machine, the restarted agent can become unreachable again.
  expect(statusesOf(key).join(' ')).toMatch(/^firing resolved( firing resolved)*( firing)?$/);
});

test('an outage that all agents see sends one message when it starts and one when it ends, even if the first sender dies', async () => {
  const key = 'test/quorumLost';
  await noOpenProblems();
  await apply(
    withWebhook(world.cluster.dir, { delay: '5s' }).replace('healing: {', 'healing: { mode: watch,'),
  );
  const [, ...stopped] = nodes();
  const started = watchDeliveries(nodes(), key);
  for (const node of stopped) await suspendEtcd(node);
  await started('firing');
  expect(receiver.messages).toMatchObject([{ key, status: 'firing' }]);
  const sender = nodes().find(({ name }) => name === receiver.messages[0]!.reporter)!;
  const ended = watchDeliveries(nodes(), key);
  await waitFor('an empty queue', () => outboxOf(sender).queue.length === 0, waitMs);
  await sender.terminateAgent();
  for (const node of stopped) process.kill(node.etcdPid()!, 'SIGCONT');
  await waitFor('the end of the outage', () => statusesOf(key).includes('resolved'), waitMs);
  await sender.startAgent();
  await ended('resolved');
  expect(statusesOf(key)).toEqual(['firing', 'resolved']);
});

test('webhook secrets are stored only in a private file on each agent, which is deleted when the webhook leaves the topology', async () => {
  await world.waitUntilHealthy(waitMs);
  await run(['support-bundle', file('bundle.tar.gz')]);
  mkdirSync(file('bundle'));
  execFileSync('tar', ['-xzf', file('bundle.tar.gz'), '-C', file('bundle')]);
  const stored = nodes().map(({ stateDir }) => join(stateDir, 'keys', 'webhook.json'));
  const directories = [file('bundle'), world.cluster.stateDir, ...nodes().map(({ dir }) => dir)];
  expect(readdirSync(file('bundle'))).not.toEqual([]);
  const found = execFileSync('grep', ['-rlsF', '-D', 'skip', marker, ...directories], { encoding: 'utf8' });
  expect(found.trim().split('\n').sort()).toEqual(stored);
  expect(stored.map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o600, 0o600]);
  expect(printed + JSON.stringify(receiver.messages)).not.toContain(marker);
  await apply(topology);
  await waitFor('the deletion of the secrets', () => !stored.some(existsSync), waitMs);
});
