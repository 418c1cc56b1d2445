/**
 * Host problems on real agents. `check` reports each problem for the affected node with a remedy, and bootstrap stops
 * before it starts anything. Once the problems are fixed, the same agents form a cluster.
 */
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  defaultEtcdVersion,
  describeOutcome,
  etcdBinaries,
  mountSmallDisk,
  type ProgramOutcome,
  skewedClockEnv,
  skipWithoutFaketime,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { powerOff } from '../worlds/loopback/faults.js';

interface Finding {
  readonly node: string;
  readonly check: string;
  readonly result: 'ok' | 'warn' | 'fail';
  readonly message: string;
  readonly next?: string;
}

let cluster: TestCluster;
let node: TestNode;
const undo: (() => unknown)[] = [];

beforeAll(async () => {
  cluster = await testCluster();
  node = cluster.node('etcd1');
  await cluster.prepare();
});
afterEach(async () => {
  for (const act of undo.splice(0).reverse()) await act();
});

/** Runs `check` and returns the failed findings. */
async function failures(exit = 6): Promise<Finding[]> {
  const outcome = await cluster.coordinator(['check', '-o', 'json']);
  expect(outcome.code, describeOutcome(outcome)).toBe(exit);
  const { findings } = JSON.parse(outcome.stdout) as { findings: Finding[] };
  // A failure does not suppress the findings for other nodes.
  expect(new Set(findings.map((finding) => finding.node))).toEqual(new Set(['etcd0', 'etcd1', 'etcd2']));
  return findings.filter(({ result }) => result === 'fail');
}

/** Runs a bootstrap that must fail its preflight checks, and verifies that no etcd was started. */
async function refusedBootstrap(): Promise<ProgramOutcome> {
  const outcome = await cluster.bootstrap();
  expect(outcome.code, describeOutcome(outcome)).toBe(6);
  expect(outcome.stdout).toBe('');
  expect(outcome.stderr).toMatch(/^error: .* nothing was started$/m);
  expect(outcome.stderr).toMatch(/^ {2}where: etcd1 /m);
  expect(outcome.stderr).toMatch(/^ {2}next: {2}\S/m);
  expect(Object.values(cluster.etcdPids())).toEqual([undefined, undefined, undefined]);
  expect(cluster.record()).toBeUndefined();
  return outcome;
}

/** Restarts the agent with different settings or environment variables until the end of the test. */
async function agentWith(settings: Record<string, string>, env: Record<string, string> = {}, target = node) {
  undo.push(async () => {
    await target.terminateAgent();
    target.configure({});
    await target.startAgent();
  });
  await target.terminateAgent();
  target.configure(settings);
  await target.startAgent(env);
}

/** Only `--version` is run, so a stub is enough to test that etcd 3.5.1 is refused. */
function stubEtcd(version: string): string {
  const path = join(cluster.dir, `etcd-${version}`);
  writeFileSync(path, `#!/bin/sh\necho "etcd Version: ${version}"\n`);
  chmodSync(path, 0o755);
  return path;
}

function listenOn(port: number): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  undo.push(() => new Promise((resolve) => server.close(resolve)));
  return new Promise((resolve, reject) => {
    server.once('error', reject).listen(port, '127.0.0.1', () => resolve(server));
  });
}

describe('a host', () => {
  it('without etcd fails check and bootstrap', async () => {
    await agentWith({ etcdBinary: '/nonexistent/etcd' });
    expect(await failures()).toContainEqual({
      node: 'etcd1',
      check: 'etcd',
      result: 'fail',
      message: '/nonexistent/etcd does not exist',
      next: `install etcd on the host, or add etcd: { install: { from: release, version: 3.6.18 } } to your topology file, then coordinator --state ${cluster.stateDir} apply -f FILE`,
    });
    expect((await refusedBootstrap()).stderr).toContain(
      'where: etcd1 etcd: /nonexistent/etcd does not exist',
    );
  });

  it('with an etcd binary that cannot run fails check', async () => {
    const broken = join(cluster.dir, 'etcd-broken');
    writeFileSync(broken, '\u007fELF not really');
    chmodSync(broken, 0o755);
    await agentWith({ etcdBinary: broken });
    const [finding] = await failures();
    expect(finding).toMatchObject({ node: 'etcd1', check: 'etcd', next: `on etcd1: ${broken} --version` });
    expect(finding!.message).toContain(broken);
  });

  it('with a different etcd version from the others fails check', async () => {
    await agentWith({ etcdBinary: etcdBinaries('3.4.23').etcd });
    const found = await failures();
    expect(found.map(({ node: name, check }) => `${name} ${check}`)).toEqual([
      'etcd0 etcd-version',
      'etcd1 etcd-version',
      'etcd2 etcd-version',
    ]);
    expect(found[1]!.message).toBe(
      `3.4.23, but etcd0 has ${defaultEtcdVersion}, etcd2 has ${defaultEtcdVersion}`,
    );
  });

  it('with etcd 3.5.1 fails check because that version can lose consistency', async () => {
    await agentWith({ etcdBinary: stubEtcd('3.5.1') });
    const found = (await failures()).find(({ node: name }) => name === 'etcd1');
    expect(found).toMatchObject({ check: 'etcd-version' });
    expect(found!.message).toContain('3.5.1 can lose consistency');
  });

  it('whose peer port is in use fails check and bootstrap, and the listener is undisturbed', async () => {
    const server = await listenOn(node.ports.peer);
    const found = await failures();
    expect(found).toContainEqual({
      node: 'etcd1',
      check: 'port-peer',
      result: 'fail',
      message: `127.0.0.1 port ${node.ports.peer} is in use by another process`,
      next: `on etcd1: ss -ltnp sport = :${node.ports.peer}`,
    });
    expect((await refusedBootstrap()).stderr).toContain(`etcd1 port-peer: 127.0.0.1 port ${node.ports.peer}`);
    expect(server.listening).toBe(true);
  });

  it('with unrelated files in its data directory fails check and bootstrap, and the files are kept', async () => {
    mkdirSync(node.dataDir);
    undo.push(() => rmSync(node.dataDir, { recursive: true }));
    writeFileSync(join(node.dataDir, 'important.txt'), 'years of work');
    const [finding, ...more] = await failures();
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ node: 'etcd1', check: 'data-dir' });
    expect(finding!.message).toContain(`${node.dataDir}: it contains important.txt, which`);
    expect(finding!.next).toContain("Move other programs' files elsewhere");
    await refusedBootstrap();
    expect(readdirSync(node.dataDir)).toEqual(['important.txt']);
    expect(readFileSync(join(node.dataDir, 'important.txt'), 'utf8')).toBe('years of work');
  });

  it('whose clock is two years behind is reported as a clock error, before and after enrolment', async ({
    skip,
  }) => {
    skipWithoutFaketime(skip);
    const behind = {
      node: 'etcd1',
      check: 'agent',
      message: expect.stringMatching(/^the clock on etcd1 is 7(29|30)d behind this host/),
      next: expect.stringMatching(/^on etcd1: chronyc makestep/),
    };
    expect(await failures(0)).toEqual([]);
    await agentWith({}, skewedClockEnv('-730d'));
    expect(await failures(7)).toEqual([expect.objectContaining(behind)]);
    rmSync(join(node.stateDir, 'identity.json'));
    await node.terminateAgent();
    await cluster.installTokens(['etcd1']);
    await node.startAgent(skewedClockEnv('-730d'));
    expect(await failures(7)).toEqual([expect.objectContaining(behind)]);
  });

  it('whose clock is ten seconds ahead fails check and bootstrap', async ({ skip }) => {
    skipWithoutFaketime(skip);
    await agentWith({}, skewedClockEnv('+10s'));
    const [finding, ...more] = await failures();
    expect(more).toEqual([]);
    expect(finding).toMatchObject({
      node: 'etcd1',
      check: 'clock',
      next: expect.stringMatching(/^on etcd1: chronyc makestep/),
    });
    const offsetMatch = /^\+(\d+\.\d+) s offset from the coordinator \(± (\d+\.\d+) s\)$/.exec(
      finding!.message,
    );
    const aheadS = Number(offsetMatch?.[1]);
    const uncertainS = Number(offsetMatch?.[2]);
    expect(Math.abs(aheadS - 10), finding!.message).toBeLessThanOrEqual(uncertainS + 0.05);
    await refusedBootstrap();
  });

  it('whose data disk is full fails check', async ({ skip }) => {
    const disk = mountSmallDisk(join(node.dir, 'disk'), '8m', skip);
    undo.push(disk.unmount);
    const text = cluster.topologyText();
    const changed = text.replace(node.dataDir, join(disk.path, 'data'));
    expect(changed).not.toBe(text);
    writeFileSync(join(cluster.stateDir, 'cluster.yaml'), changed);
    undo.push(() => writeFileSync(join(cluster.stateDir, 'cluster.yaml'), text));
    disk.fill();
    const [finding, ...more] = await failures();
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ node: 'etcd1', check: 'disk-free' });
    expect(finding!.message).toMatch(/^0 MiB free: etcd needs at least 256 MiB to start$|no space left/i);
    expect(finding!.next).toContain('free up disk space');
  });

  it('whose agent is not running fails check and bootstrap with exit code 5', async () => {
    await node.terminateAgent();
    undo.push(() => node.startAgent());
    const [finding, ...more] = await failures(5);
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ node: 'etcd1', check: 'agent' });
    expect(finding!.message).toMatch(/^the agent on etcd1 cannot be reached: .*ECONNREFUSED/);
    expect(finding!.next).toContain('systemctl status etcd-agent');
    const outcome = await cluster.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(5);
    expect(outcome.stderr).toContain(`where: etcd1 (127.0.0.1 port ${node.ports.agent})`);
    expect(outcome.stderr).toContain('cause: etcd-agent is not running');
  });

  it('whose agent is hung fails bootstrap with a handshake timeout', async () => {
    node.pauseAgent();
    undo.push(() => node.resumeAgent());
    const outcome = await cluster.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(5);
    expect(outcome.stderr).toMatch(/error: the agent on etcd1 is slow or hung/);
    expect(outcome.stderr).toContain('cause: the host is up');
    expect(outcome.stderr).toContain('the handshake timed out after 10000 ms');
  });

  it('bootstraps successfully once all of these problems are fixed', async () => {
    const outcome = await cluster.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    expect(outcome.stdout.match(/is healthy: successfully committed proposal: took = /g)).toHaveLength(3);
  });
});

describe('a full agent state disk', () => {
  it('fails the bootstrap until space is freed, and does not block etcd after a power loss', async ({
    skip,
  }) => {
    const small = await testCluster({ nodes: 1 });
    const only = small.nodes[0]!;
    const disk = mountSmallDisk(only.stateDir, '4m', skip);
    undo.push(disk.unmount);
    undo.push(() => only.terminateAgent());
    undo.push(async () => {
      for (const pid of only.etcdPids()) process.kill(pid, 'SIGKILL');
    });
    await small.prepare();
    disk.fill();
    const outcome = await small.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(1);
    expect(outcome.stderr).toMatch(/error: etcd0 failed: .*no space left/i);
    expect(outcome.stderr).toMatch(/^ {2}next: /m);
    expect(outcome.stderr).not.toContain('COORDINATOR_DEBUG');
    disk.empty();
    const rerun = await small.bootstrap();
    expect(rerun.code, describeOutcome(rerun)).toBe(0);

    // The disk is full after a power loss. The agent can still take its lock, and etcd uses a separate disk.
    await powerOff(only);
    disk.fill();
    await only.startAgent();
    await waitFor(
      'etcd to serve again',
      async () => (await small.coordinator(['status'])).code === 0,
      30_000,
    );
  });
});

describe('a node whose source address is not in its certificate', () => {
  it('fails check before etcd would reject its connections', async () => {
    // All of 127.0.0.0/8 is local, and a connection to 127.0.0.1 has the source address 127.0.0.1.
    const other = await testCluster({ nodes: 2 });
    const second = other.node('etcd1');
    const port = second.ports.agent;
    other.writeTopology(
      other.topologyText().replace('name: etcd1, address: 127.0.0.1', 'name: etcd1, address: 127.0.0.2'),
    );
    second.configure({ listen: `0.0.0.0:${port}` });
    await other.prepare();
    const outcome = await other.coordinator(['check', '-o', 'json']);
    expect(outcome.code, describeOutcome(outcome)).toBe(6);
    const { findings } = JSON.parse(outcome.stdout) as { findings: Finding[] };
    expect(findings.filter(({ result }) => result === 'fail')).toEqual([
      {
        node: 'etcd1',
        check: 'source-address',
        result: 'fail',
        message: expect.stringMatching(/^etcd0 sees .* from 127\.0\.0\.1, .* covers 127\.0\.0\.2$/),
        next: expect.stringMatching(/^set the node's address .* ips list in the topology/),
      },
    ]);
  });
});

it("check neither binds a stopped member's ports nor blames a firewall", async () => {
  const other = await testCluster({ nodes: 2 });
  undo.push(() => other.close());
  await other.prepare();
  await other.must(['bootstrap', '--yes']);
  const stopped = other.node('etcd1');
  await powerOff(stopped);
  stopped.configure({ etcdBinary: '/nonexistent/etcd' });
  await stopped.startAgent();
  const { stdout } = await other.coordinator(['check', '-o', 'json']);
  const { findings } = JSON.parse(stdout) as { findings: Finding[] };
  const ofKind = (prefix: string) => findings.filter(({ check }) => check.startsWith(prefix));
  expect(ofKind('port-')).toMatchObject(
    Array(4).fill({ message: expect.stringContaining("this node's etcd") }),
  );
  expect(ofKind('reach-')).toMatchObject(Array(6).fill({ result: 'ok' }));
});

describe('an agent that cannot listen', () => {
  it('exits and names the setting to fix if the address is not assigned to the host', async () => {
    const other = await testCluster({ nodes: 1 });
    const only = other.nodes[0]!;
    // 192.0.2.0/24 is reserved for documentation (RFC 5737), so no host has it.
    only.configure({ listen: '192.0.2.1:2400' });
    const outcome = await only.agentCommand(['run'], { timeoutMs: 20_000 });
    expect(outcome.code, describeOutcome(outcome)).toBe(1);
    expect(outcome.stderr).toContain('cannot listen on 192.0.2.1:2400: the address is not assigned');
    expect(outcome.stderr).toContain('next: set "listen" in agent.yaml, or pass --listen ADDRESS:PORT');
    expect(existsSync(only.dataDir)).toBe(false);
  });

  it('exits with an error if the port is in use', async () => {
    const other = await testCluster({ nodes: 1 });
    const only = other.nodes[0]!;
    await listenOn(only.ports.agent);
    const outcome = await only.agentCommand(['run'], { timeoutMs: 20_000 });
    expect(outcome.code, describeOutcome(outcome)).toBe(1);
    expect(outcome.stderr).toContain(
      `cannot listen on 127.0.0.1:${only.ports.agent}: the port is already in use`,
    );
  });
});
