/** `status --watch` and the `ui` server as real processes. page.test.ts runs both against a cluster with faults. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync, renameSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import type { LiveStatusDocument } from '@etcd-agent/coordinator';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  expectExit,
  programPaths,
  type RunningProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';

const waitMs = 90_000;
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await testCluster();
  await cluster.must(['init', '-f', cluster.topologyFile]);
}, 240_000);

function start(...args: string[]): RunningProgram {
  const running = cluster.startCoordinator(args, { timeoutMs: 600_000 });
  onTestFinished(() => running.kill('SIGKILL'));
  return running;
}

const linesOf = (running: RunningProgram): string[] => running.stdout().split('\n').slice(0, -1);

function send(url: string, headers: Record<string, string> = {}, method = 'GET'): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request(url, { method, headers, agent: false }, (response) => resolve(response.on('error', () => {})))
      .on('error', reject)
      .end();
  });
}

async function signIn(
  ui: RunningProgram,
  index = 0,
): Promise<{ link: string; page: string; cookie: string }> {
  const link = await waitFor('a link', () => linesOf(ui)[index], waitMs);
  const { headers } = await send(link);
  return {
    link,
    page: new URL(headers.location!, link).href,
    cookie: headers['set-cookie']![0]!.split(';')[0]!,
  };
}

/** Returns the local and remote addresses of a process's TCP sockets, in the hexadecimal form of /proc. */
function socketsOf(pid: number): { local: string; remotePort: number }[] {
  const targets = readdirSync(`/proc/${pid}/fd`).map((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return 'closed';
    }
  });
  return readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/ +/))
    .filter((fields) => targets.includes(`socket:[${fields[9]}]`))
    .map((fields) => ({ local: fields[1]!, remotePort: Number.parseInt(fields[2]!.split(':')[1]!, 16) }));
}

test('ui listens on loopback and refuses requests without its token, from other sites or for other hosts', async () => {
  const ui = start('ui');
  const { link, page, cookie } = await signIn(ui);
  const statusOf = async (...args: Parameters<typeof send>) => (await send(...args)).statusCode;
  expect(await statusOf(page, { cookie })).toBe(200);
  expect(await statusOf(page, { cookie, host: 'localhost:9000' })).toBe(200);
  for (const url of [link, page, `${page}events`, new URL('/', page).href])
    expect(await statusOf(url)).toBe(401);
  expect(await statusOf(page, { cookie, host: 'example.org' })).toBe(403);
  expect(await statusOf(`${page}events`, { cookie, origin: 'http://example.org' })).toBe(403);
  expect(await statusOf(page, { cookie }, 'POST')).toBe(405);
  // The only socket is the listener on 127.0.0.1: without a stream, the cluster is not contacted.
  const sockets = socketsOf(ui.pid).filter(({ remotePort }) => remotePort < 32_768);
  expect(sockets).toEqual([{ local: expect.stringMatching(/^0100007F:/), remotePort: 0 }]);

  ui.kill('SIGUSR2');
  expect((await signIn(ui, 1)).page).toBe(page);
  expectExit(await cluster.coordinator(['ui', '--port', new URL(page).port]), 1, 'EADDRINUSE');
  ui.kill('SIGINT');
  expectExit(await ui.ended, 0);
});

test('ui and status --watch report a failed agent and a missing state directory', async () => {
  await cluster.installTokens();
  await cluster.startAgents();
  expectExit(await cluster.bootstrap(), 0);
  const ui = start('ui');
  const watch = start('status', '--watch', '-o', 'json');
  const { page, cookie } = await signIn(ui);
  const stream = await send(`${page}events`, { cookie });
  let received = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    received += chunk;
  });
  const shown = (what: string, matches: (document: LiveStatusDocument) => boolean | undefined) =>
    waitFor(
      what,
      () => {
        const message = received.split('\n\n').at(-2);
        const document =
          message === undefined
            ? undefined
            : (JSON.parse(message.slice('data: '.length)) as LiveStatusDocument);
        return document !== undefined && matches(document) === true && document.cluster!;
      },
      waitMs,
    );
  const printed = (field: string, value: unknown) =>
    waitFor(
      `${field} ${value}`,
      () => {
        const document = JSON.parse(linesOf(watch).at(-1) ?? '{}');
        return document[field] === value && document;
      },
      waitMs,
    );
  const locks = () => readdirSync(cluster.stateDir).filter((name) => name.startsWith('lock'));
  const locksBefore = locks();

  const healthy = await shown(
    'a healthy cluster',
    ({ cluster: live }) =>
      live?.verdict === 'ok' &&
      live.links.every(({ state }) => state === 'up') &&
      live.nodes.every(({ database }) => database?.quotaBytes),
  );
  expect(healthy.nodes[0]!.database).toMatchObject({
    quotaBytes: 2 * 1024 ** 3,
    inUseBytes: expect.any(Number),
  });
  expect(healthy.timeline).toContainEqual(expect.objectContaining({ title: 'bootstrap', kind: 'done' }));
  expect(healthy.timeline).toContainEqual(
    expect.objectContaining({ source: 'agent', nodes: expect.arrayContaining(['etcd2']) }),
  );
  await printed('exitCode', 0);

  await cluster.node('etcd2').terminateAgent();
  const degraded = await shown(
    'a failed agent',
    ({ cluster: live }) => live?.quorum.healthy === 3 && /ECONNREFUSED/.test(live.nodes[2]!.agent.state),
  );
  const status = await cluster.coordinator(['status', '-o', 'json']);
  expectExit(status, 3);
  expect(degraded.verdict).toBe('degraded');
  expect(degraded.problems).toMatchObject([
    { id: 'agentDown', nodes: ['etcd2'] },
    { id: 'stateNotBackedUp' },
  ]);
  expect(degraded.problems).toEqual(JSON.parse(status.stdout).problems);
  const fields = Object.keys(JSON.parse(status.stdout));
  expect(Object.keys(await printed('exitCode', 3))).toEqual([...fields, 'observedAt', 'exitCode']);

  renameSync(cluster.stateDir, `${cluster.stateDir}.moved`);
  await shown('an error with the last data', ({ error }) => error !== null);
  await printed('kind', 'StatusUnknown');
  renameSync(`${cluster.stateDir}.moved`, cluster.stateDir);
  await cluster.startAgents();
  await shown('the recovery', ({ cluster: live, error }) => error === null && live?.verdict === 'ok');
  await printed('exitCode', 0);
  expect(received).not.toContain('-----BEGIN');
  expect(locks()).toEqual(locksBefore);

  stream.destroy();
  await waitFor('ui to disconnect from the cluster', () => socketsOf(ui.pid).length === 1, waitMs);
  watch.kill('SIGINT');
  expectExit(await watch.ended, 0);
});

test('in a terminal, status --watch adapts to the window size and exits on Ctrl-C', async () => {
  const ttyFile = join(cluster.dir, 'tty');
  const watch = `${process.execPath} ${programPaths.coordinator} --state ${cluster.stateDir} status --watch`;
  const command = `tty > ${ttyFile}; stty rows 20 cols 120; ${watch}; echo "exit $?"; stty -a`;
  const child = spawn('script', ['-qec', command, '/dev/null'], {
    env: { PATH: process.env.PATH, TERM: 'xterm' },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk;
  });

  await waitFor('an observation', () => /observed \S+ ago/.test(output), waitMs);
  expect(output).toContain('\x1b[20;1H');
  expect(output).not.toContain('\x1b[21;1H');
  execFileSync('stty', ['-F', readFileSync(ttyFile, 'utf8').trim(), 'rows', '40']);
  await waitFor('a taller frame', () => output.includes('\x1b[40;1H'), waitMs);
  child.stdin.write('\x03');
  await once(child, 'close');

  expect(output).not.toContain('\x1b[2J');
  const [, afterward] = output.split('\x1b[?25h\x1b[?1049l');
  expect(afterward).toContain('exit 0');
  expect(afterward).toMatch(/ icanon .* echo /);
});
