/**
 * Connects the coordinator's production code to the simulation. Its ports are global, so only one command can run at a
 * time. Every result passes through the command's process, so a killed command never continues.
 */
import { Socket } from 'node:net';
import { type EtcdConnection, EtcdError } from '@etcd-agent/etcd';
import { rpcClient } from '@etcd-agent/protocol';
import type { SimChance } from './chance.js';
import type { CoordinatorCore } from './coordinator-core.js';
import type { SimAdmin } from './etcd-admin.js';
import type { SimCluster } from './sim-cluster.js';
import { coordinatorHost, dial } from './sim-link.js';
import type { SimProcess } from './sim-process.js';

export interface RunningCommand {
  readonly cluster: SimCluster;
  readonly process: SimProcess;
  readonly chance: SimChance;
  /** Reports a step that has just been taken. The listener may kill the process. */
  readonly onStep: (what: string) => void;
  /** For each open connection to an agent, a function that resets it. */
  readonly connections: Set<(requests: RequestsInFlight) => void>;
}

/** Whether the requests that were sent just before a reset still reach the agent. Their responses never arrive. */
export type RequestsInFlight = 'delivered' | 'dropped';

/** A connection across a partition fails quickly, so that a command can finish while the partition lasts. */
const noRouteMs = 200;

const realPorts = new Map<object, object>();

export function simulatePorts(command: RunningCommand, disk: CoordinatorCore['localDisk']): void {
  const { cluster, process, chance } = command;
  const { clock, commands, pki } = cluster;
  replace(commands.system, {
    clock: clock.forProcess(process),
    randomUUID: () => chance.uuid(),
    randomBytes: (size) => Buffer.from(chance.hex(2 * size), 'hex'),
  });
  replace(commands.localDisk, disk);
  replace(commands.localSigner, pki.signer);
  replace(commands.agentNetwork, {
    dialLink: (options) => dial(command, options),
    rpcClient: (channel, table) =>
      rpcClient(channel, table, {
        start: (ms, fire) => ({ cancel: clock.after(ms, () => process.deliver(fire)) }),
      }),
  });
  replace(commands.etcdNetwork, etcdNetwork(command));
  // The simulated addresses may exist on the real network.
  replace<{ connect: unknown }>(Socket.prototype, {
    connect() {
      throw new TypeError('a simulated command must connect through agentNetwork or etcdNetwork');
    },
  });
}

/** A test that shares its process with other files must call this if it can end while a command is running. */
export function restoreRealPorts(): void {
  for (const [port, real] of realPorts) Object.assign(port, real);
}

function replace<T extends object>(port: T, simulated: NoInfer<T>): void {
  const names = Object.keys(simulated) as (keyof T)[];
  if (!realPorts.has(port)) realPorts.set(port, Object.fromEntries(names.map((name) => [name, port[name]])));
  Object.assign(port, simulated);
}

/** The model has no TLS, metrics, users, downgrades or application leases. */
function etcdNetwork(command: RunningCommand): CoordinatorCore['etcdNetwork'] {
  const { cluster, process } = command;
  const close = () => {};
  return {
    connectEtcd: async (connection) => connect(command, connection),
    connectReader: (connection) => partial(connect(command, connection)),
    connectKeys: async () => partial({ read: async () => undefined, async *listLeases() {}, close }),
    connectAuthClient: async () =>
      partial({
        isOn: async () => false,
        users: async () => [],
        roles: async () => [],
        needsPasswords: () => false,
        close,
      }),
    readApplications: async () => ({ isAuthEnabled: false, patroni: { clusters: [], problem: null } }),
    connectDowngrade: () => partial({ state: async () => ({ writtenAs: '', target: undefined }), close }),
    connectSnapshots: async (connection) =>
      partial({
        async *snapshot() {
          await connect(command, connection).status();
          const data = cluster.etcd.disk(cluster.nodeOf(connection.endpoint));
          if (data === undefined) throw new EtcdError('unreachable', connection.endpoint, 'no data');
          yield { pieces: [cluster.snapshots.save(data).file], remainingBytes: 0 };
        },
        countKeys: async () => 0,
        close,
      }),
    acceptsConnections(address, port) {
      const url = `https://${address}:${port}`;
      const isReachable = cluster.network.canReachBothWays(coordinatorHost, cluster.nodeOf(url));
      return process.createPromise(({ resolve }) => resolve(isReachable && cluster.etcd.listensAt(url)));
    },
    handshakeError: async () => undefined,
    getText: async () => '',
  };
}

/** A client with only the methods that the simulated commands call. Any other call fails the run. */
function partial<T>(client: object): T {
  return client as T;
}

function connect(
  { cluster, process, onStep }: RunningCommand,
  { endpoint, deadlineMs }: EtcdConnection,
): SimAdmin {
  const hasRoute = cluster.network.canReachBothWays(coordinatorHost, cluster.nodeOf(endpoint));
  const admin = cluster.etcd.admin(coordinatorHost, endpoint, hasRoute ? deadlineMs : noRouteMs, (resume) =>
    process.deliver(resume),
  );
  const step = <T>(name: string, send: () => Promise<T>) =>
    process.createPromise<T>(({ resolve, reject }) => {
      send().then(resolve, reject);
      onStep(`${name} to ${cluster.nodeOf(endpoint)}`);
    });
  return {
    ...admin,
    memberUpdate: (id, peerURLs) => step('memberUpdate', () => admin.memberUpdate(id, peerURLs)),
    moveLeader: (to) => step('moveLeader', () => admin.moveLeader(to)),
    disarm: (alarm) => step('disarm', () => admin.disarm(alarm)),
  };
}
