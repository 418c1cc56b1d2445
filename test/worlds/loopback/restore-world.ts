/** A cluster with a snapshot and with writes that were made after it. */

import { readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect } from 'vitest';
import {
  describeOutcome,
  type EtcdVersion,
  type ProgramOutcome,
  type RunningProgram,
  type TestCluster,
  type TestNode,
  waitFor,
} from '../../support/index.js';
import { interruptAt } from '../../support/interruption.js';
import { etcdctl } from './etcd-access.js';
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

export const snapshotKeys = 'changed\nof the snapshot\nkept/a\nof the snapshot\n';
export const latestKeys = 'changed\nlater\nkept/a\nof the snapshot\nlater/b\nlater\n';

export class RestoreWorld {
  private constructor(
    readonly healing: HealingWorld,
    readonly file: string,
  ) {}

  /** Starts a cluster, writes `keys`, saves a snapshot and then writes more keys. */
  static async start(
    version: EtcdVersion,
    { keys = ['kept/a'], nodes = 3, arrange = (_: TestCluster) => {} } = {},
  ): Promise<RestoreWorld> {
    const healing = await HealingWorld.start({ version, nodes, arrange });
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

  restore(...more: string[]): Promise<ProgramOutcome> {
    return this.restoreOf(this.file, ...more);
  }

  restoreOf(file: string, ...more: string[]): Promise<ProgramOutcome> {
    return this.cluster.coordinator(['restore', file, '--yes', '--confirm', 'test', ...more]);
  }

  undo(...more: string[]): Promise<ProgramOutcome> {
    return this.cluster.coordinator(['restore', 'undo', '--yes', '--confirm', 'test', ...more]);
  }

  /** Runs the command, and kills it when it begins this phase. */
  async interruptAt(
    args: readonly string[],
    phase: string,
    signal: NodeJS.Signals = 'SIGKILL',
  ): Promise<ProgramOutcome> {
    return interruptAt(this.cluster, args, phase, signal);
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
    await this.healing.waitUntilHealthy(120_000);
    const record = this.cluster.record()!;
    for (const node of this.nodes) {
      const status = await waitFor(`the status of ${node.name}`, () => this.healing.status(node));
      expect(status.clusterId).toBe(record.clusterId);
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

/**
 * Injects a fault when the command begins the first phase, then runs `--resume` with a fault in the next phase, and
 * so on, until a final `--resume` completes it. Also asserts that other mutating commands refuse to run and name the
 * unfinished operation.
 */
export async function injectFaultAtEachPhase(
  world: RestoreWorld,
  args: readonly string[],
  phases: readonly string[],
  injectFault: (running: RunningProgram) => void | Promise<void>,
): Promise<void> {
  let command = args;
  for (const phase of phases) {
    const running = world.cluster.startCoordinator(command);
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
        ['apply', '-f', world.cluster.topologyFile, '--no-converge'],
      ];
      for (const other of others) {
        const refused = await world.cluster.coordinator(other);
        expect(refused.code, describeOutcome(refused)).toBe(6);
        expect(refused.stderr).toMatch(
          /has not finished: operation [0-9a-f-]{36}[\s\S]*coordinator --state \S+ restore --resume/,
        );
      }
    }
    command = ['restore', '--resume'];
  }
  const outcome = await world.cluster.coordinator(['restore', '--resume']);
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
}
