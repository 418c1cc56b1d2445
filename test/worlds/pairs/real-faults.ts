/** Implements the faults of tables.ts on a loopback cluster. */
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { EtcdError } from '@etcd-agent/etcd';
import {
  describeOutcome,
  killAndWait,
  mountSmallDisk,
  type TestCluster,
  type TestNode,
  waitFor,
} from '../../support/index.js';
import { withEtcdAdmin } from '../loopback/etcd-access.js';
import { powerOff, suspendEtcd } from '../loopback/faults.js';
import { type ClearFault, slowDisk } from '../loopback/slowness.js';
import { privateHostsFile } from './private-hosts-file.js';
import type { FaultConditionName, FaultPair, OutageName } from './tables.js';

export interface FaultContext {
  readonly cluster: TestCluster;
  /** The nodes that the fault affects. */
  readonly on: readonly TestNode[];
  /** Registers a cleanup, which runs when all processes have exited. */
  readonly defer: (cleanup: () => void) => void;
}

export interface FaultInjector {
  /** Runs before the bootstrap. */
  readonly arrange?: () => void;
  /** Runs on the healthy cluster, before either fault. */
  readonly prepare?: () => Promise<void>;
  readonly inject: () => Promise<void>;
  /** Runs while a client writes after both faults, if the agents need time to notice this one. */
  readonly awaitEffect?: (pair: FaultPair) => Promise<void>;
  /** The work on a host that ends the fault. Omitted if agents or commands must end it. */
  readonly repair?: () => Promise<void> | void;
}

const waitMsMax = 120_000;

export const conditionInjectors: Readonly<
  Record<FaultConditionName, (scene: FaultContext) => FaultInjector>
> = {
  nospace: ({ cluster }) => noSpace(cluster, ''),
  'nospace-with-maintenance': ({ cluster }) => noSpace(cluster, 'maintenance: { emergencyRetention: 3 }\n'),
  'full-disk': fullDisk,
  'hung-member': ({ on }) => ({ inject: () => suspendAll(on) }),
  'hung-majority': ({ on }) => ({ inject: () => suspendAll(on) }),
  'paused-healing': ({ cluster, on }) => ({
    async inject() {
      await cluster.must(['heal', 'pause', '--for', '2h', '--reason', 'maintenance']);
      await suspendAll(on);
    },
  }),
  'interrupted-apply': ({ cluster }) => ({
    // The leader is restarted last, so etcd0 is the first.
    prepare: async () => void (await cluster.must(['member', 'move-leader', cluster.nodes.at(-1)!.name])),
    inject() {
      edit(cluster, 'etcd: {', 'etcd: { snapshotCount: 5000,');
      return killAt(
        cluster,
        ['apply', '-f', cluster.topologyFile, '--no-converge', '--yes'],
        /^Restart \w+: done/,
      );
    },
  }),
  'interrupted-rotation': ({ cluster, on: [first] }) => ({
    async inject() {
      const before = first!.read('etc', 'peer.pem');
      const running = cluster.startCoordinator(['certs', 'rotate-ca', '--yes']);
      const isInstalled = () => first!.read('etc', 'peer.pem') !== before;
      await waitFor('the first new certificate', isInstalled, waitMsMax, 5);
      running.kill('SIGKILL');
      await running.ended;
    },
  }),
  'interrupted-restore': ({ cluster }) => restoreUntil(cluster, /^Restore the snapshot on every node/),
  'unverified-restore': ({ cluster }) => restoreUntil(cluster, /^Wait until all members are healthy/),
  'dns-outage': ({ cluster }) => {
    const names = privateHostsFile();
    return {
      arrange() {
        names.publish(cluster.nodes.map(({ name }) => `${name}.pairs.test`));
        for (const { name } of cluster.nodes)
          edit(
            cluster,
            `${name}, address: 127.0.0.1`,
            `${name}, address: ${name}.pairs.test, ips: [127.0.0.1]`,
          );
      },
      inject: async () => names.publish([]),
      repair: () => names.publish(cluster.nodes.map(({ name }) => `${name}.pairs.test`)),
    };
  },
  'slow-leader': slowLeader,
};

export const outageInjectors: Readonly<Record<OutageName, (scene: FaultContext) => FaultInjector>> = {
  'agent-stopped': ({ on: [node] }) => ({
    inject: () => node!.terminateAgent('SIGTERM'),
    repair: async () => void (await node!.startAgent()),
  }),
  'agent-frozen': ({ on: [node] }) => ({
    inject: async () => node!.pauseAgent(),
    repair: () => node!.resumeAgent(),
  }),
  'etcd-down': ({ on: [node], defer }) => {
    const portBlocker = createServer((socket) => socket.destroy());
    defer(() => portBlocker.close());
    return {
      async inject() {
        node!.pauseAgent();
        await Promise.all(node!.etcdPids().map(killAndWait));
        await once(portBlocker.listen(node!.ports.peer, node!.address), 'listening');
        node!.resumeAgent();
      },
      repair: () => void portBlocker.close(),
    };
  },
  'host-dead': ({ on: [node] }) => ({
    inject: () => powerOff(node!),
    async repair() {
      rmSync(node!.runDir, { recursive: true, force: true });
      await node!.startAgent();
    },
  }),
  'host-lost': ({ on: [node] }) => ({ inject: () => powerOff(node!) }),
  'stale-state': ({ cluster }) => ({
    async prepare() {
      cpSync(cluster.stateDir, staleCopyOf(cluster), { recursive: true });
      edit(cluster, 'healing: {', 'healing: { repairsPerDayMax: 9,');
      await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    },
    inject: async () => {},
  }),
};

export function staleCopyOf(cluster: TestCluster): string {
  return join(cluster.dir, 'stale-copy');
}

function noSpace(cluster: TestCluster, maintenance: string): FaultInjector {
  return {
    arrange: () => edit(cluster, 'etcd: {', `${maintenance}etcd: { quotaBackendBytes: ${16 * 1024 ** 2},`),
    async inject() {
      const isFull = async () => (await overwrite(cluster, cluster.nodes[0]!))?.kind === 'alarmed';
      await waitFor('the NOSPACE alarm', isFull, waitMsMax);
    },
  };
}

function fullDisk({ cluster, on, defer }: FaultContext): FaultInjector {
  const node = on[0]!;
  const disk = mountSmallDisk(node.dataDir, '600m', (why) => {
    throw new Error(why);
  });
  defer(() => disk.unmount());
  return {
    async inject() {
      const pid = node.etcdPid();
      disk.fill();
      const hasCrashed = async () => {
        await overwrite(cluster, cluster.nodes[1]!);
        return node.etcdPid() !== pid;
      };
      await waitFor('etcd to crash on the full disk', hasCrashed, waitMsMax);
    },
    repair: () => disk.empty(),
  };
}

function slowLeader({ cluster, on }: FaultContext): FaultInjector {
  const node = on[0]!;
  let undo: ClearFault | undefined;
  return {
    prepare: async () => void (await cluster.must(['member', 'move-leader', node.name])),
    async inject() {
      undo = await slowDisk(node, 300);
    },
    async awaitEffect({ missing, missingOn }) {
      // Only the member's own agent can call it slow.
      if (missingOn === node.name && missing !== 'stale-state') return;
      const isReported = async () => {
        const { code, stdout } = await cluster.coordinator(['status']);
        return code === 3 && new RegExp(`^${node.name}: .*\\[slowDisk]`, 'm').test(stdout);
      };
      await waitFor(`status to report the slow disk of ${node.name}`, isReported, waitMsMax, 3_000);
    },
    repair: () => undo?.(),
  };
}

function restoreUntil(cluster: TestCluster, phase: RegExp): FaultInjector {
  return {
    async inject() {
      const file = join(cluster.dir, 'snapshot.db');
      await cluster.must(['snapshot', 'save', file]);
      await killAt(cluster, ['restore', file, '--yes', '--confirm', cluster.name], phase);
    },
  };
}

async function killAt(cluster: TestCluster, args: readonly string[], progress: RegExp): Promise<void> {
  const running = cluster.startCoordinator(args);
  running.onLine((line) => {
    if (progress.test(line)) running.kill('SIGKILL');
  });
  const outcome = await running.ended;
  if (outcome.signal === null) throw new Error(`${args[0]} was not interrupted: ${describeOutcome(outcome)}`);
}

/** Writes 1 MB to the same key. Returns the error if etcd does not acknowledge the write. */
async function overwrite(cluster: TestCluster, through: TestNode): Promise<EtcdError | undefined> {
  try {
    await withEtcdAdmin(cluster, through, (admin) => admin.put('large', 'x'.repeat(1_000_000)));
    return undefined;
  } catch (error) {
    if (error instanceof EtcdError) return error;
    throw error;
  }
}

function edit(cluster: TestCluster, from: string, to: string): void {
  cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(from, to));
}

async function suspendAll(nodes: readonly TestNode[]): Promise<void> {
  await Promise.all(nodes.map(suspendEtcd));
}
