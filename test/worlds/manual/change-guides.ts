/** Replays the guides that restart, replace, add, upgrade and destroy members. The tests of each cluster run in order. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  expectExit,
  type ProgramOutcome,
  programPaths,
  startProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../../support/index.js';
import { asOnRealHosts } from '../../support/manual/as-shown.js';
import { ManualPage } from '../../support/manual/page.js';
import { inTerminalOrder, markedOutput } from '../../support/manual/terminal-order.js';
import { mockSsh } from '../../support/mock-ssh.js';
import { startReleaseMirror } from '../../support/release-mirror.js';
import { needs } from '../../tools/needs.js';
import { powerOff } from '../loopback/faults.js';
import { clusterName, confirmed, GuideReplay, yes } from './guide-replay.js';

const converge = 'apply -f cluster.yaml';
/** The mock hosts already have the agent, so the tests omit this option. test/hosts/start-over.test.ts passes it. */
/** The last two columns of the member table. */
const raftPosition = /\d+ +\d+$/;
/** Any member can be the leader, and the others are voters. */
const statusVaries = [raftPosition, /\bvoter\b/];
const daysLeft = /\d+(?= +good)/;

export function defineChangeGuideTests(): void {
  describe('with three nodes', defineThreeNodeTests);
  describe.runIf(needs('etcd 3.5.37'))('with a release mirror and a spare host', defineGrowthTests);
}

function defineThreeNodeTests(): void {
  const replay = new GuideReplay(['restart', 'certificates', 'replace-host', 'nodes', 'upgrade']);
  const checkStatus = async (guide: string, section: string) => {
    await replay.waitUntilHealthy();
    await replay.run(guide, 'status', { section, varies: statusVaries });
  };

  test('certificates are checked and renewed', async () => {
    const { cluster } = replay.world;
    const out = ['--out', join(cluster.dir, 'patroni')];
    await cluster.must(['backup', 'init', '--recovery-file', join(cluster.dir, 'recovery.txt')]);
    await cluster.must(['certs', 'client', 'patroni', '--for', 'patroni', '--expiry', '365d', ...out]);
    const section = 'renew-certificates';
    await replay.run('certificates', 'certs check', { section, varies: [daysLeft] });
    await replay.run('certificates', 'certs renew', { section, varies: [daysLeft] });
    const renewed = await replay.run('certificates', 'certs client patroni', { section });
    const serial = /certs revoke (\w+)/.exec(renewed.stderr)?.[1];
    if (serial === undefined) throw new Error(`no revocation is suggested: ${renewed.stderr}`);
    replay.placeholders.SERIAL = serial;
    await replay.run('certificates', 'certs revoke SERIAL', { more: yes });
    replay.placeholders.DIR = cluster.stateDir;
    await replay.run('certificates', '--state DIR certs renew --due');
  });

  test('members are restarted, and repairs are paused', async () => {
    const { world } = replay;
    await world.makeLeader(world.cluster.node('etcd0'));
    await replay.run('restart', 'member move-leader etcd1');
    await replay.run('restart', 'restart --dry-run');
    await replay.run('restart', 'restart', { more: yes });
    await checkStatus('restart', 'restart-members');
    await replay.run('restart', 'restart etcd1', { more: yes });
    await replay.run('restart', 'restart --pending', { more: yes });
    await replay.run('restart', 'heal pause --for 2h --reason "new switch"');
    await replay.run('restart', 'heal resume');
  });

  test('a drain waits for that of another host', async () => {
    const { world } = replay;
    const [first, second] = [world.cluster.node('etcd0'), world.cluster.node('etcd1')];
    await world.makeLeader(second);
    expectExit(await first.agentCommand(['drain']), 0);
    const waiting = startProgram(programPaths.agent, ['--config', second.configFile, 'drain'], {
      env: markedOutput,
    });
    await waitFor('the second drain to wait', () => waiting.stderr().includes('etcd0 is drained'), 60_000);
    expectExit(await first.agentCommand(['drain', '--end']), 0);
    const drained = await waiting.ended;
    expectExit(await second.agentCommand(['drain', '--end']), 0);
    expectShown(world.cluster, 'patch-hosts', 'etcd-agent drain && reboot', drained);
  });

  test('a lost host blocks drains, and is replaced after its reinstallation', async () => {
    const { world } = replay;
    const { cluster } = world;
    const lost = cluster.node('etcd1');
    await world.makeLeader(cluster.node('etcd0'));
    await powerOff(lost);
    const isLost = async () => (await cluster.coordinator(['status'])).stdout.includes('if the host is lost');
    await waitFor('the advice for a lost host', isLost, 120_000, 1_000);
    await replay.run('replace-host', 'status', {
      section: 'a-host-is-permanently-lost',
      code: 3,
      varies: statusVaries,
    });
    const refused = await cluster.node('etcd0').agentCommand(['drain', '--wait', '0']);
    expectShown(cluster, 'patch-hosts', 'etcd-agent drain --wait 0', refused, 6);

    lost.foreignFiles.forget();
    for (const path of [lost.stateDir, lost.runDir, lost.dataDir, lost.confDir])
      rmSync(path, { recursive: true, force: true });
    await lost.startAgent();
    const isPlanned = async () => (await runConverge(cluster, ['--dry-run'])).stdout.includes('replace');
    await waitFor('a plan that replaces the host', isPlanned, 120_000, 1_000);
    const replaced = await runConverge(cluster, confirmed);
    expectShown(cluster, 'replace-host', `coordinator ${converge}`, replaced);
    await checkStatus('replace-host', 'a-host-is-new-or-was-reinstalled');
  });

  test('the member of a lost host is removed, and added again when the host returns', async () => {
    const lost = replay.world.cluster.node('etcd1');
    await powerOff(lost);
    await replay.run('replace-host', 'member remove etcd1', { more: yes });
    await lost.startAgent();
    await replay.run('replace-host', 'member replace etcd1', { more: yes });
    await replay.waitUntilHealthy();
  });

  // The world's own etcd client keeps the previous CA, so the tests that choose a leader come before this one.
  test('the CAs are rotated', async () => {
    const section = 'rotate-the-cas';
    await replay.run('certificates', 'certs rotate-ca', { section, more: yes });
    await replay.run('certificates', 'certs client patroni', { section });
    await replay.run('certificates', 'certs rotate-ca --finish', { more: yes });
    await replay.waitUntilHealthy();
    await replay.run('certificates', 'certs list', { section, varies: [daysLeft] });
  });

  test('the commands of the rarer cases are accepted', async () => {
    await replay.run('nodes', converge, { section: 'change-a-nodes-address-ports-or-dns-names', more: yes });
    await replay.run('replace-host', 'token etcd1 --replace');
    await replay.run('replace-host', 'apply -f cluster.yaml --no-converge');
    await replay.run('replace-host', 'bootstrap', { more: yes });
    await replay.run('replace-host', 'node accept-disk etcd1');
  });

  test('the cluster is destroyed', async () => {
    const { cluster } = replay.world;
    const destroyed = await cluster.coordinator(['destroy', ...confirmed], {
      env: markedOutput,
      timeoutMs: 180_000,
    });
    expectShown(cluster, 'destroy', 'coordinator destroy', destroyed);
  });

  replay.testCoverage([
    // The tests that use `runConverge`, and those with a spare host.
    converge,
    `${converge} --remove etcd3`,
    `${converge} --canary etcd2 --soak 1h`,
    'status --verbose',
    // test/integration/restore-version.test.ts.
    `${converge} --no-converge`,
    // test/integration/converge.test.ts.
    `${converge} --remove etcd2`,
    // test/integration/rolling.test.ts.
    'restart --canary etcd2 --soak 30m',
    // test/hosts/ordinary-year.test.ts.
    'restart --reboot',
    // test/hosts/new-disk.test.ts.
    'heal pause --for 2h --reason new-disk',
    // test/integration/restore-version.test.ts.
    'restore FILE --dry-run',
    'restore FILE',
    // test/integration/upgrade.test.ts and authentication.test.ts.
    'upgrade',
    'auth disable',
    'auth enable',
    // test/integration/compromised-keys.test.ts.
    'certs rotate-ca --stolen',
  ]);
}

function defineGrowthTests(): void {
  const [previous, next] = ['3.5.30', '3.5.37'] as const;
  let cluster: TestCluster;
  let mirrorUrl: string;
  let env: Record<string, string>;

  beforeAll(async () => {
    cluster = await testCluster({ nodes: 4, version: previous, name: clusterName });
    const mirror = await startReleaseMirror(cluster.dir, [previous, next]);
    mirrorUrl = `https://127.0.0.1:${mirror.port}`;
    const certificateFile = join(cluster.dir, 'mirror.pem');
    writeFileSync(certificateFile, mirror.certificate);
    env = { SSL_CERT_FILE: certificateFile };
    for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
    await cluster.startAgents();
    editTopology(previous, 'withoutSpare');
    expectExit(await runConverge(cluster, yes, env), 0);
    return async () => {
      await mirror.stop();
      await cluster.close();
    };
  });

  function editTopology(version: string, nodes: 'withSpare' | 'withoutSpare'): void {
    const install = `install: { from: release, version: ${version}, mirror: "${mirrorUrl}" },`;
    const text = cluster.topologyText().replace('etcd: {', `etcd: { ${install}`);
    cluster.writeTopology(nodes === 'withSpare' ? text : text.replace(/^.*name: etcd3,.*\n/m, ''));
  }

  async function checkStatus(guide: string, section: string, ...options: string[]): Promise<void> {
    const readHealthy = async () => {
      const outcome = await cluster.coordinator(['status', ...options]);
      return outcome.code === 0 ? outcome : undefined;
    };
    const { stdout } = await waitFor('a healthy cluster', readHealthy, 90_000, 500);
    const agentVersion = /\b0\.\d+\.\d+\S*/;
    pageOf(cluster, guide)
      .step(['coordinator status', ...options].join(' '), { section })
      .expectOutput(stdout, [...statusVaries, agentVersion]);
  }

  test('etcd is upgraded', async () => {
    await checkStatus('upgrade', 'upgrade-etcd-agent', '--verbose');
    expect(pageOf(cluster, 'upgrade').step('install:').text).toContain(`version: ${next}`);
    editTopology(next, 'withoutSpare');
    expectShown(cluster, 'upgrade', `coordinator ${converge}`, await runConverge(cluster, yes, env));
    await checkStatus('upgrade', 'upgrade-etcd');
    expectExit(await runConverge(cluster, ['--canary', 'etcd2', '--soak', '1h'], env), 0);
  });

  test('a node is added and removed', async () => {
    editTopology(next, 'withSpare');
    const added = await runConverge(cluster, yes, env);
    expectShown(cluster, 'nodes', `coordinator ${converge}`, added);
    await checkStatus('nodes', 'add-a-node');
    editTopology(next, 'withoutSpare');
    const removed = await runConverge(cluster, ['--remove', 'etcd3', ...yes], env);
    expectShown(cluster, 'nodes', `coordinator ${converge} --remove etcd3`, removed);
  });
}

/** Runs `apply` with a mock ssh, which `GuideReplay.run` cannot select. */
function runConverge(
  cluster: TestCluster,
  more: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<ProgramOutcome> {
  const topology = readFileSync(cluster.topologyFile, 'utf8');
  const listed = cluster.nodes.filter(({ name }) => topology.includes(`name: ${name},`));
  const hosts = listed.flatMap(({ name }) => ['--host', `${name}=${name}`]);
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, ...hosts, ...more], {
    env: { ...mockSsh(cluster), ...markedOutput, ...env },
    cwd: cluster.dir,
    timeoutMs: 400_000,
  });
}

function expectShown(
  cluster: TestCluster,
  guide: string,
  command: string,
  outcome: ProgramOutcome,
  exitCode = 0,
): void {
  expectExit(outcome, exitCode);
  pageOf(cluster, guide).step(command).expectOutput(inTerminalOrder(outcome));
}

/** All nodes share one address, so an address without a port is translated by the node's name before it. */
function pageOf(cluster: TestCluster, guide: string): ManualPage {
  const asShown = (printed: string) =>
    asOnRealHosts(cluster, printed).replace(
      /(?<=\betcd(\d)\b.*)127\.0\.0\.1/g,
      (_, number: string) => `10.0.0.${Number(number) + 1}`,
    );
  return new ManualPage(`docs/guides/${guide}.md`, { asShown });
}
