/**
 * A healing world whose nodes communicate through proxies, so that any node can be partitioned. The proxies own the
 * advertised ports. The agents are configured to listen on other ports, and a wrapper script does the same for etcd.
 */
import { readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts, sleep, type TestNode } from '../../support/index.js';
import { powerOff } from './faults.js';
import { HealingWorld, type HealingWorldOptions } from './healing-world.js';
import { TcpProxy, unidentifiedSource } from './tcp-proxy.js';

export class NetworkPartitions {
  private readonly cuts = new Set<string>();
  private readonly delaysMs = new Map<string, number>();
  private proxies: readonly TcpProxy[] = [];

  private constructor(readonly world: HealingWorld) {}

  /** Bootstraps a cluster, and then puts the proxies between its nodes. */
  static async start(options: HealingWorldOptions = {}): Promise<NetworkPartitions> {
    const partitions = new NetworkPartitions(await HealingWorld.start(options));
    await partitions.interpose();
    return partitions;
  }

  /** Blocks traffic in one direction, from the nodes in `from` to the nodes in `to`. */
  cut(from: readonly TestNode[], to: readonly TestNode[]): void {
    for (const sender of from) for (const receiver of to) this.cuts.add(`${sender.name} ${receiver.name}`);
    this.refresh();
  }

  /** Blocks traffic in both directions between these nodes and all others. */
  isolate(...nodes: readonly TestNode[]): void {
    const others = this.world.nodes.filter((node) => !nodes.includes(node));
    this.cut(nodes, others);
    this.cut(others, nodes);
  }

  /** Delays traffic in each direction between this node and any other party. */
  delay(node: TestNode, oneWayMs: number): void {
    this.delaysMs.set(node.name, oneWayMs);
  }

  healAll(): void {
    this.cuts.clear();
    this.refresh();
  }

  async close(): Promise<void> {
    await this.world.close();
    await Promise.all(this.proxies.map((proxy) => proxy.close()));
  }

  /** Identifying a source can outlast etcd's dial timeout on a busy machine, so it delays data only during a partition. */
  private mayPass(sender: string, receiver: string): boolean {
    if (sender === unidentifiedSource || receiver === unidentifiedSource) return this.cuts.size === 0;
    return !this.cuts.has(`${sender} ${receiver}`);
  }

  private refresh(): void {
    for (const proxy of this.proxies) proxy.refresh();
  }

  private async interpose(): Promise<void> {
    const { nodes } = this.world;
    await Promise.all(nodes.map(powerOff));
    const proxies: Promise<TcpProxy>[] = [];
    for (const node of nodes) {
      const [agent, client, peer] = (await freePorts(3)) as [number, number, number];
      const wrapper = join(node.dir, 'etcd-elsewhere');
      writeFileSync(wrapper, wrapperText(node.etcd, client, peer), { mode: 0o755 });
      node.configure({ listen: `${node.address}:${agent}`, etcdBinary: wrapper });
      const portPairs = [
        [node.ports.agent, agent],
        [node.ports.client, client],
        [node.ports.peer, peer],
      ] as const;
      for (const [listenPort, targetPort] of portPairs)
        proxies.push(
          TcpProxy.start({
            listenPort,
            targetPort,
            to: node.name,
            findSourceNode: (port) => this.findSourceNode(port, listenPort),
            mayPass: (sender, receiver) => this.mayPass(sender, receiver),
            delayMs: (sender, receiver) =>
              sender === receiver ? 0 : (this.delaysMs.get(sender) ?? 0) + (this.delaysMs.get(receiver) ?? 0),
          }),
        );
    }
    this.proxies = await Promise.all(proxies);
    await Promise.all(nodes.map((node) => node.startAgent()));
    await this.world.waitUntilHealthy(60_000);
  }

  /** Returns the node whose agent or etcd owns the socket. Any other connection comes from the test itself. */
  private async findSourceNode(port: number, listenPort: number): Promise<string> {
    for (let tries = 0; tries < 3; tries += 1) {
      const inode = inodeOf(await readSocketTable(), port, listenPort);
      for (const node of inode === undefined ? [] : this.world.nodes) {
        const pids = [...(node.agentIsRunning ? [node.agentPid] : []), node.etcdPid() ?? []].flat();
        if (pids.some((pid) => hasSocket(pid, inode!))) return node.name;
      }
      // The agent may not have recorded a newly started etcd yet.
      await sleep(20);
    }
    return 'outside';
  }
}

function wrapperText(etcd: string, client: number, peer: number): string {
  return `#!/bin/sh
export ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:${client}
export ETCD_LISTEN_PEER_URLS=https://127.0.0.1:${peer}
exec ${etcd} "$@"
`;
}

let currentRead: Promise<unknown> = Promise.resolve();
let nextRead: Promise<string> | undefined;

/**
 * Returns a socket table that was read after this call. Concurrent callers share one asynchronous read, because it is
 * slow on a busy machine, and blocking the proxies would cause timeouts and therefore more connections.
 */
function readSocketTable(): Promise<string> {
  nextRead ??= currentRead.then(() => {
    nextRead = undefined;
    const read = readFile('/proc/net/tcp', 'utf8');
    currentRead = read;
    return read;
  });
  return nextRead;
}

/**
 * The inode of the socket between these ports, as proc(5) lists it. The local port alone is ambiguous, because Linux uses
 * it for other destinations as well, and lists closed connections with inode 0.
 */
function inodeOf(table: string, localPort: number, remotePort: number): string | undefined {
  const hex = (port: number) => `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return table
    .split('\n')
    .filter((line) => line.includes(hex(localPort)))
    .map((line) => line.trim().split(/\s+/))
    .find(
      (fields) =>
        fields[1] === `0100007F${hex(localPort)}` &&
        fields[2]!.endsWith(hex(remotePort)) &&
        fields[9] !== '0',
    )?.[9];
}

function hasSocket(pid: number, inode: string): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((fd) => {
      try {
        return readlinkSync(`/proc/${pid}/fd/${fd}`) === `socket:[${inode}]`;
      } catch {
        return false;
      }
    });
  } catch {
    return false;
  }
}
