/** Tests the output and effects of `coordinator recover` after a majority is killed, wiped or unreachable. */

import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  type ProgramOutcome,
  rotatingEtcdVersion,
  waitFor,
} from '../support/index.js';
import { listDirectory } from '../support/list-directory.js';
import { rotatingSample } from '../support/rotation.js';
import { etcdctl, requestV2 } from '../worlds/loopback/etcd-access.js';
import { powerOff, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { loseMajority } from '../worlds/loopback/loading-survivor.js';
import { restorePhases } from '../worlds/loopback/restore-world.js';
import { BackgroundWriter, type WriteResults } from '../worlds/loopback/writer.js';

/** The fields of `recover -o json` that the tests read. */
interface RecoverView {
  readonly outcome: string;
  readonly survivors: readonly { readonly node: string; readonly etcd: string; readonly committed: string }[];
  readonly start?: readonly { readonly node: string; readonly commands: readonly string[] }[];
  readonly missing?: readonly string[];
  readonly losses?: { readonly kept: { readonly before?: string } };
}

/** The progress lines of the recovery phases that precede the restore. */
const phasesBeforeRestore = ['Save a snapshot of ', 'Send the snapshot to '];
const phases = [
  ...phasesBeforeRestore,
  ...restorePhases.filter((phase) => phase !== 'Prepare the restored data'),
];
const killedPhases = phases.filter(
  (phase) => phase === 'Start etcd' || rotatingSample(phases, 4).includes(phase),
);

const confirmed = ['--yes', '--confirm', 'test'];

test('recover keeps every acknowledged write in the WAL of a survivor that is still loading', async () => {
  const { world, written } = await loseMajority();
  const { stderr } = await world.cluster.must(['recover', ...confirmed], { timeoutMs: 240_000 });
  await world.expectWritesKept(written);
  expect(stderr).toContain('replay the raft log of etcd0');
  expect(stderr).not.toContain('discarded');
});

test('recover exits with code 3 if it omits v2 keys, which stay in the quarantine', {
  tags: 'extended',
}, async () => {
  const world = await HealingWorld.start({
    version: '3.4.23',
    arrange: (cluster) =>
      cluster.writeTopology(cluster.topologyText().replace('etcd: {', '$& options: { enable-v2: true },')),
  });
  onTestFinished(() => world.close());
  const { cluster } = world;
  const survivor = cluster.node('etcd0');
  expect(await requestV2(cluster, survivor, 'PUT', 'flannel')).toBe(201);
  await Promise.all(world.nodes.slice(1).map((node) => wipeDataDir(node, 'killed')));
  await waitFor('the loss of quorum', async () => (await world.list()) === undefined, 120_000);
  const outcome = await cluster.coordinator(['recover', ...confirmed], { timeoutMs: 240_000 });
  expectExit(outcome, 3, 'The keys of the v2 API stay only in the quarantined data');
  const quarantine = `${survivor.dataDir}.quarantine-${cluster.record()!.bootstrapId}`;
  const args = ['snapshot', 'save', join(cluster.dir, 'out.db'), '--data-dir', quarantine];
  const salvaged = await cluster.coordinator([...args, '--etcd', cluster.binaries.etcd]);
  expectExit(salvaged, 3, `etcdctl backup --data-dir ${quarantine} `);
  expect(salvaged.stdout).toContain('v2 API (/flannel)');
});

describe('a cluster of 3 members', () => defineTests(3));

describe('a cluster of 5 members', { tags: 'extended' }, () => defineTests(5));

function defineTests(count: number): void {
  let world: HealingWorld;
  const majority = Math.floor(count / 2) + 1;
  const recover = (...more: string[]) =>
    world.cluster.coordinator(['recover', ...more], { timeoutMs: 120_000 });
  const view = ({ stdout }: ProgramOutcome) => JSON.parse(stdout) as RecoverView;
  const noQuorum = () =>
    waitFor('the loss of quorum', async () => (await world.list()) === undefined, 120_000);

  beforeAll(async () => {
    world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.30'), nodes: count });
    return () => world.close();
  });

  test('after a majority is wiped, an interrupted recover resumes and loses no more writes than reported', async () => {
    const writer = await BackgroundWriter.start(world.cluster, 'last/');
    await waitFor('writes', () => writer.count > 10, 60_000);
    const previousId = world.cluster.record()!.clusterId;
    const lost = world.nodes.slice(0, majority);
    const survivors = world.nodes.slice(majority);
    // Wait until the survivors' agents have persisted a served read, so that it is known after a power failure.
    await waitFor(
      'the agents to record a served read',
      () => survivors.every((node) => node.read('agent', 'positions.json')?.includes('served')),
      60_000,
    );
    // The majority continues without the survivors. The writes that it acknowledges now will be lost.
    await Promise.all(survivors.map(powerOff));
    const shared = writer.count;
    await waitFor('writes without the survivors', () => writer.count > shared + 30, 60_000);
    await Promise.all(lost.map((node) => wipeDataDir(node, 'killed')));
    await Promise.all(survivors.map((node) => node.startAgent()));
    await noQuorum();
    await Promise.all(
      survivors.map((node) => waitFor(`etcd of ${node.name}`, () => node.etcdPid() !== undefined, 120_000)),
    );
    const written = await writer.stop();
    const shown = await recover('--dry-run', '-o', 'json');
    expect(shown.code, describeOutcome(shown)).toBe(0);
    const report = view(shown);
    const stored = world.nodes.flatMap(({ stateDir }) => listDirectory(join(stateDir, 'snapshots')));
    expect(stored.filter((name) => name.endsWith('.db'))).toEqual([]);
    expect(report.outcome).toBe('recover');
    expect(report.survivors).toHaveLength(count - majority);

    // A killed command starts over until the agents are paused, and needs --resume from then on.
    let inProgress = false;
    for (const phase of killedPhases) {
      const args = inProgress ? ['--resume'] : confirmed;
      inProgress = !phasesBeforeRestore.includes(phase);
      const running = world.cluster.startCoordinator(['recover', ...args], { timeoutMs: 120_000 });
      running.onLine((line) => {
        if (line.includes(phase)) running.kill('SIGKILL');
      });
      expect((await running.ended).stderr).toContain(phase);
      if (phase !== 'Start etcd') continue;
      const refused = await recover(...confirmed);
      expect(refused.code, describeOutcome(refused)).not.toBe(0);
      expect(refused.stderr).toMatch(/coordinator --state \S+ recover --resume/);
    }
    const resumed = await recover('--resume');
    expect(resumed.code, describeOutcome(resumed)).toBe(0);
    await world.waitUntilHealthy(120_000);
    expect(world.cluster.record()!.clusterId).not.toBe(previousId);
    await expectLossWithinReport(written, report);
  });

  test('recover refuses a cluster that still has a quorum', async () => {
    const outcome = await recover(...confirmed);
    expect(outcome.code, describeOutcome(outcome)).toBe(6);
    expect(outcome.stderr).toContain('still has a quorum');
  });

  test('if a majority is down with intact data, recover refuses and advises starting those members', {
    tags: 'extended',
  }, async () => {
    const killed = world.nodes.slice(0, majority);
    await Promise.all(killed.map(powerOff));
    await Promise.all(
      killed.map((node) => {
        // Make etcd exit immediately on every start.
        node.configure({ etcdBinary: '/bin/false' });
        return node.startAgent();
      }),
    );
    await noQuorum();
    const outcome = await recover(...confirmed, '-o', 'json');
    expect(outcome.code, describeOutcome(outcome)).toBe(6);
    const report = view(outcome);
    expect(report.outcome).toBe('start');
    expect(report.survivors).toHaveLength(count);
    for (const { name } of killed)
      expect(report.start?.find(({ node }) => node === name)?.commands).toEqual([
        `coordinator --state ${world.cluster.stateDir} explain ${name}`,
      ]);
    await Promise.all(
      killed.map(async (node) => {
        await powerOff(node);
        node.configure({});
        await node.startAgent();
      }),
    );
    await world.waitUntilHealthy(60_000);
  });

  test('recover requires --without or its alias --give-up for an unreachable node, which later rejoins with a new member ID', {
    tags: 'extended',
  }, async () => {
    const unreachable = world.nodes[count - 1]!;
    const wiped = world.nodes.slice(0, majority - 1);
    const previousId = await world.memberId(unreachable);
    await powerOff(unreachable);
    await Promise.all(wiped.map((node) => wipeDataDir(node, 'killed')));
    await noQuorum();
    const refused = await recover(...confirmed, '-o', 'json');
    expect(refused.code, describeOutcome(refused)).toBe(6);
    expect(view(refused)).toMatchObject({ outcome: 'silent', missing: [unreachable.name] });
    const outcome = await recover(...confirmed, '--give-up', unreachable.name);
    expect([0, 3], describeOutcome(outcome)).toContain(outcome.code);
    const others = world.nodes.filter((node) => node !== unreachable);
    await world.waitUntilHealthy(120_000, others);
    await unreachable.startAgent();
    await world.cluster.must(['recover', '--resume']);
    await world.waitUntilHealthy(120_000);
    expect(await world.memberId(unreachable)).not.toBe(previousId);
  });

  /** Asserts that no write acknowledged before the reported time was lost. */
  async function expectLossWithinReport(written: WriteResults, report: RecoverView): Promise<void> {
    const listed = await etcdctl(world.cluster, world.nodes[0]!, ['get', 'last/', '--prefix', '--keys-only']);
    const present = new Set(listed.split('\n'));
    const before = report.losses?.kept.before;
    expect(before, JSON.stringify(report)).toBeDefined();
    const lostAt = written.acknowledged.flatMap((key, at) =>
      present.has(key) ? [] : [written.acknowledgedAtMs[at]!],
    );
    expect(lostAt.length, 'writes that were lost').toBeGreaterThan(20);
    for (const at of lostAt) expect(at).toBeGreaterThanOrEqual(Date.parse(before!));
  }
}
