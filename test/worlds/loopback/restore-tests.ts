/**
 * Restores a whole cluster from a snapshot. Every member gets the snapshot's data and a new ID, and the previous data
 * is moved aside, not deleted. A restore resumes after a kill at any step, and undoing it brings back the previous
 * cluster.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  type EtcdVersion,
  etcdVersions,
  foreignSnapshot,
  kill,
  type Outcome,
  type Running,
  type TestNode,
} from '../../support/index.js';
import { etcdctl } from './etcd-access.js';
import { flipInWal } from './faults.js';
import { HealingWorld } from './healing-world.js';

/** The progress lines that start each phase of a restore, in order. */
export const restorePhases = [
  'Pause the agents',
  'Prepare the restored data',
  'Stop etcd and move its data aside',
  'Restore the snapshot on every node',
  'Start etcd',
  'Wait until all members are healthy',
  'Resume the agents',
];
const undoPhases = [
  'Pause the agents',
  'Put the previous data back',
  'Start etcd',
  'Wait until all members are healthy',
  'Resume the agents',
];

export class RestoreWorld {
  private constructor(
    readonly healing: HealingWorld,
    readonly file: string,
  ) {}

  /** Starts a cluster, writes `keys`, saves a snapshot and then writes more keys. */
  static async start(version: EtcdVersion, keys: readonly string[] = ['kept/a']): Promise<RestoreWorld> {
    const healing = await HealingWorld.start({ version });
    const world = new RestoreWorld(healing, join(healing.cluster.dir, 'saved.db'));
    for (const key of keys) await world.put(key, 'of the snapshot');
    await world.put('changed', 'of the snapshot');
    await world.etcdctl('snapshot', 'save', world.file);
    await world.put('changed', 'later');
    await world.put('later/b', 'later');
    return world;
  }

  get cluster() {
    return this.healing.cluster;
  }

  get nodes() {
    return this.healing.nodes;
  }

  etcdctl(...args: string[]): Promise<string> {
    return etcdctl(this.cluster, this.nodes[0]!, args);
  }

  put(key: string, value: string): Promise<string> {
    return this.etcdctl('put', key, value);
  }

  restore(...more: string[]): Promise<Outcome> {
    return this.restoreOf(this.file, ...more);
  }

  restoreOf(file: string, ...more: string[]): Promise<Outcome> {
    return this.cluster.coordinator(['restore', file, '--yes', '--confirm', 'test', ...more]);
  }

  undo(...more: string[]): Promise<Outcome> {
    return this.cluster.coordinator(['restore', 'undo', '--yes', '--confirm', 'test', ...more]);
  }

  /** Runs the command, and kills it when it begins this phase. */
  async interruptAt(args: readonly string[], phase: string): Promise<Outcome> {
    const running = this.cluster.startCoordinator(args);
    running.onLine((line) => {
      if (line.startsWith(phase)) running.kill('SIGKILL');
    });
    return running.ended;
  }

  /**
   * Injects a fault when the command begins the first phase, then runs `--resume` with a fault in the next phase, and
   * so on, until a final `--resume` completes it. Also asserts that other mutating commands refuse to run and name the
   * unfinished operation.
   */
  async injectFaultAtEachPhase(
    args: readonly string[],
    phases: readonly string[],
    injectFault: (running: Running) => void | Promise<void>,
  ): Promise<void> {
    let command = args;
    for (const phase of phases) {
      const running = this.cluster.startCoordinator(command);
      let injected: Promise<void> | undefined;
      running.onLine((line) => {
        if (line.startsWith(phase)) injected ??= Promise.resolve(injectFault(running));
      });
      const outcome = await running.ended;
      expect(injected, `phase "${phase}" started: ${describeOutcome(outcome)}`).toBeDefined();
      await injected;
      if (outcome.code === 0) break;
      if (phase === 'Start etcd') {
        const others = [
          ['bootstrap', '--yes'],
          ['member', 'remove', 'etcd1', '--yes'],
          ['apply', '-f', this.cluster.topologyFile],
        ];
        for (const other of others) {
          const refused = await this.cluster.coordinator(other);
          expect(refused.code, describeOutcome(refused)).toBe(6);
          expect(refused.stderr).toMatch(
            /has not finished: operation [0-9a-f-]{36}[\s\S]*coordinator --state \S+ restore --resume/,
          );
        }
      }
      command = ['restore', '--resume'];
    }
    const outcome = await this.cluster.coordinator(['restore', '--resume']);
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
  }

  /** Returns all keys and values, and asserts that every member's local store has the same ones. */
  async keys(): Promise<string> {
    const read = await Promise.all(
      this.nodes.map(async (node) => {
        await etcdctl(this.cluster, node, ['get', 'health']);
        return etcdctl(this.cluster, node, ['get', '', '--from-key', '--consistency=s']);
      }),
    );
    expect(new Set(read).size, read.join('\n---\n')).toBe(1);
    return read[0]!;
  }

  /** The highest revision that any member reports. */
  async revision(): Promise<bigint> {
    const statuses = await Promise.all(this.nodes.map((node) => this.healing.status(node)));
    return statuses.reduce((most, status) => {
      const revision = BigInt(status?.revision ?? '0');
      return revision > most ? revision : most;
    }, 0n);
  }

  quarantinedDirs(node: TestNode): string[] {
    return readdirSync(dirname(node.dataDir)).filter((name) =>
      name.startsWith(`${basename(node.dataDir)}.quarantine-`),
    );
  }

  /** Asserts that the cluster matches its record, that no agent is paused, and that each etcd.conf says `existing`. */
  async settled(): Promise<void> {
    await this.healing.waitUntilHealthy(30_000);
    const record = this.cluster.record()!;
    for (const node of this.nodes) {
      const status = await this.healing.status(node);
      expect(status?.clusterId).toBe(record.clusterId);
      expect(node.confValue('ETCD_INITIAL_CLUSTER_STATE')).toBe('existing');
      const spec = JSON.parse(node.read('agent', 'member-spec.json')!) as {
        generation: number;
        hold?: unknown;
      };
      expect(spec.hold).toBeUndefined();
      expect(spec.generation).toBe(record.generation);
    }
  }
}

const snapshotKeys = 'changed\nof the snapshot\nkept/a\nof the snapshot\n';
const latestKeys = 'changed\nlater\nkept/a\nof the snapshot\nlater/b\nlater\n';

/** One cluster for all tests of a file. */
function sharedWorld(version: EtcdVersion): () => RestoreWorld {
  let world: RestoreWorld;
  beforeAll(async () => {
    world = await RestoreWorld.start(version);
    return () => world.healing.close();
  });
  return () => world;
}

function defineRestoreAndUndoTests(world: () => RestoreWorld): void {
  test('restore replaces all data with the snapshot under a new cluster ID, and keeps the previous data', async () => {
    const before = world().cluster.record()!;
    const outcome = await world().restore();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    expect(outcome.stderr).toMatch(
      /the snapshot has 2 keys at revision \d+\n.*the 2 newest revisions will be lost/,
    );
    expect(outcome.stderr).toContain('from this cluster: etcd0 had identical keys');
    await world().settled();
    expect(await world().keys()).toBe(snapshotKeys);
    expect(world().cluster.record()!.clusterId).not.toBe(before.clusterId);
    for (const node of world().nodes) expect(world().quarantinedDirs(node)).toHaveLength(1);
  });

  test('restore undo brings back the previous cluster, including writes made after the snapshot', async () => {
    const outcome = await world().undo();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    // This etcd version cannot bump the revision, so clients see some revisions twice.
    expect(outcome.stderr).toMatch(/will reuse revisions .*: stop Kubernetes API servers, Patroni/);
    expect(outcome.stderr).toMatch(/moved backward: restart Kubernetes API servers, Patroni/);
    await world().settled();
    expect(await world().keys()).toBe(latestKeys);
  });
}

/** Tests restore and undo, first uninterrupted and then with a kill in every phase. */
export function defineRestoreTests(version: EtcdVersion): void {
  const world = sharedWorld(version);
  const newer = etcdVersions.find((each) => minorOf(each) > minorOf(version));

  test('restore refuses a corrupt, missing or newer-version snapshot without changing the cluster record', async () => {
    const { dir } = world().cluster;
    const intact = readFileSync(world().file);
    const flipped = Buffer.from(intact);
    flipped[intact.length >> 1]! ^= 1;
    const files: readonly (readonly [string, Buffer | undefined, number, RegExp])[] = [
      ['flipped.db', flipped, 1, /is not a valid snapshot[\s\S]*checksum does not match/],
      ['cut.db', intact.subarray(0, intact.length - 4096), 1, /is not a valid snapshot/],
      ['empty.db', Buffer.alloc(0), 1, /is not a valid snapshot/],
      ['text.db', Buffer.from('not a database\n'.repeat(5_000)), 1, /is not a valid snapshot/],
      ['absent.db', undefined, 2, /no such file: [\s\S]*coordinator --state \S+ snapshot list/],
    ];
    const before = readFileSync(join(world().cluster.stateDir, 'bootstrap.json'), 'utf8');
    for (const [name, bytes, code, words] of files) {
      const file = join(dir, name);
      if (bytes !== undefined) writeFileSync(file, bytes);
      const outcome = await world().restoreOf(file);
      expect(outcome.code, `${name}: ${describeOutcome(outcome)}`).toBe(code);
      expect(outcome.stderr).toMatch(words);
      expect(outcome.stderr).not.toContain('Inspect the nodes');
    }
    if (newer !== undefined) {
      const later = await world().restoreOf(await foreignSnapshot(newer, dir, { a: 'b' }));
      expect(later.code, describeOutcome(later)).toBe(6);
      expect(later.stderr).toContain(`etcd ${minorOf(newer)} cluster, but this cluster runs ${version}`);
    }
    expect(readFileSync(join(world().cluster.stateDir, 'bootstrap.json'), 'utf8')).toBe(before);
  });

  defineRestoreAndUndoTests(world);

  test('etcd serves while the restored data is prepared, and an undo at that point deletes the prepared data', async () => {
    const staged = () =>
      world().nodes.flatMap(({ dataDir }) =>
        readdirSync(dataDir).filter((name) => name.startsWith('.restore-')),
      );
    const running = world().cluster.startCoordinator(['restore', world().file, '--yes', '--confirm', 'test']);
    await expect.poll(staged, { interval: 1, timeout: 60_000 }).not.toEqual([]);
    running.kill('SIGKILL');
    await running.ended;
    await world().put('changed', 'later');
    const outcome = await world().undo();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    await world().settled();
    expect(await world().keys()).toBe(latestKeys);
    expect(staged()).toEqual([]);
  });

  test('a restore killed in every phase blocks other changes, and --resume completes it', async () => {
    await world().injectFaultAtEachPhase(
      ['restore', world().file, '--yes', '--confirm', 'test'],
      restorePhases,
      (running) => running.kill('SIGKILL'),
    );
    await world().settled();
    expect(await world().keys()).toBe(snapshotKeys);
  });

  test('an undo killed in every phase is completed by --resume', async () => {
    await world().injectFaultAtEachPhase(
      ['restore', 'undo', '--yes', '--confirm', 'test'],
      undoPhases,
      (running) => running.kill('SIGKILL'),
    );
    await world().settled();
    expect(await world().keys()).toBe(latestKeys);
  });

  test('a restore completes with --resume after an agent, and sometimes its etcd, is killed in every phase', async () => {
    // This offset spares etcd in the phase that waits for it, where a kill would cost the whole timeout.
    let turn = 1;
    await world().injectFaultAtEachPhase(
      ['restore', world().file, '--yes', '--confirm', 'test'],
      restorePhases,
      async () => {
        const node = world().nodes[turn % world().nodes.length]!;
        turn += 1;
        await node.terminateAgent();
        for (const pid of turn % 2 === 0 ? node.etcdPids() : []) kill(pid, 'SIGKILL');
        await node.startAgent();
      },
    );
    await world().settled();
    expect(await world().keys()).toBe(snapshotKeys);
  });

  test('undo rolls back an interrupted restore, and a member whose previous data is corrupt is repaired', async () => {
    const previousId = world().cluster.record()!.clusterId;
    const before = await world().keys();
    const file = world().file;
    const cut = await world().interruptAt(['restore', file, '--yes', '--confirm', 'test'], 'Start etcd');
    expect(cut.signal).toBe('SIGKILL');
    const status = await world().cluster.coordinator(['status']);
    expect(status.stdout).toMatch(
      /restore or recovery is in progress on etcd0, etcd1, etcd2 .*coordinator --state \S+ restore --resume/,
    );
    const damaged = world().nodes[1]!;
    flipInWal(`${damaged.dataDir}.quarantine-${world().cluster.record()!.bootstrapId}`, 'bootstrap/');
    const outcome = await world().undo('--timeout', '30s');
    expect(outcome.code, describeOutcome(outcome)).toBe(3);
    expect(outcome.stderr).toMatch(
      /etcd1 was rolled back but is not healthy: coordinator --state \S+ explain etcd1/,
    );
    expect(world().cluster.record()!.clusterId).toBe(previousId);
    await world().settled();
    expect(await world().keys()).toBe(before);
  });
}

function minorOf(version: EtcdVersion): string {
  return /^\d+\.\d+/.exec(version)![0];
}
