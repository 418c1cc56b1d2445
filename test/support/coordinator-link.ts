/**
 * The network between the operator's machine and the hosts, as loopback TCP proxies that count, slow down and reset
 * connections. A preloaded script redirects the coordinator's sockets, so the topology stays the same and traffic
 * between hosts bypasses the proxies.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import type { TestCluster } from './test-cluster.js';
import { sleep } from './wait.js';

export interface LinkSpeed {
  /** For each direction, shared by all connections. */
  readonly bitsPerSecond: number;
  readonly roundTripMs: number;
}

export interface CoordinatorLinkOptions {
  /** Unlimited by default. */
  readonly speed?: LinkSpeed | undefined;
  /** Ports on 127.0.0.1 to proxy in addition to the agent and etcd client ports, such as that of an S3 server. */
  readonly otherPorts?: readonly number[];
}

type Direction = 'up' | 'down';

const loopback = '127.0.0.1';
/** How far a sender may get ahead of a slow link. Without a queue, late timers would waste bandwidth. */
const queueMs = 50;

export class CoordinatorLink {
  /** The TCP payload so far, in both directions. */
  bytes = 0;
  /** Called whenever `bytes` grows. */
  onTraffic: () => void = () => {};
  /** Pass this as the `env` of each command that should use the link. */
  readonly env: Readonly<Record<string, string>>;
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();
  private readonly idleAtMs: Record<Direction, number> = { up: 0, down: 0 };

  private constructor(
    preload: string,
    private readonly speed: LinkSpeed | undefined,
  ) {
    this.env = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
  }

  /** A cluster can have one link at a time. The caller closes it. */
  static async start(
    { dir, nodes }: Pick<TestCluster, 'dir' | 'nodes'>,
    { speed, otherPorts = [] }: CoordinatorLinkOptions = {},
  ): Promise<CoordinatorLink> {
    const preload = join(dir, 'coordinator-link.cjs');
    const link = new CoordinatorLink(preload, speed);
    const routes: Record<number, number> = {};
    for (const { address, ports } of nodes)
      for (const port of [ports.agent, ports.client]) routes[port] = await link.listen(address, port);
    for (const port of otherPorts) routes[port] = await link.listen(loopback, port);
    writeFileSync(preload, redirectScript(routes));
    return link;
  }

  /** Sends a TCP reset to both ends of every open connection. New connections are accepted. */
  reset(): void {
    for (const socket of this.sockets) {
      if (socket.readyState === 'open') socket.resetAndDestroy();
      else socket.destroy();
    }
  }

  close(): void {
    for (const server of this.servers) server.close();
    this.reset();
  }

  private async listen(host: string, port: number): Promise<number> {
    const options = { allowHalfOpen: true, noDelay: true };
    const server = createServer(options, (coordinator) => {
      const target = connect({ ...options, host, port });
      this.forward(coordinator, target, 'up');
      this.forward(target, coordinator, 'down');
    });
    this.servers.push(server);
    await once(server.listen(0, loopback), 'listening');
    return (server.address() as AddressInfo).port;
  }

  private forward(source: Socket, sink: Socket, direction: Direction): void {
    this.sockets.add(source);
    source.on('close', () => this.sockets.delete(source));
    source.on('error', () => sink.destroy());
    source.on('data', (chunk: Buffer) => {
      this.bytes += chunk.length;
      this.onTraffic();
    });
    if (this.speed === undefined) source.pipe(sink);
    else this.pipeSlowly(source, sink, direction, this.speed);
  }

  private pipeSlowly(source: Socket, sink: Socket, direction: Direction, speed: LinkSpeed): void {
    const oneWayMs = speed.roundTripMs / 2;
    // The first data arrives after the TCP handshake and its own trip.
    let delivered: Promise<unknown> = sleep(speed.roundTripMs + oneWayMs);
    const deliver = (afterMs: number, act: () => void) => {
      delivered = Promise.all([delivered, sleep(afterMs)]).then(act);
    };
    source.on('data', (chunk: Buffer) => {
      const nowMs = performance.now();
      const transmitMs = (8_000 * chunk.length) / speed.bitsPerSecond;
      this.idleAtMs[direction] = Math.max(nowMs, this.idleAtMs[direction]) + transmitMs;
      const queuedMs = this.idleAtMs[direction] - nowMs;
      deliver(queuedMs + oneWayMs, () => sink.write(chunk));
      if (queuedMs <= queueMs) return;
      source.pause();
      setTimeout(() => source.resume(), queuedMs - queueMs);
    });
    source.on('end', () => deliver(oneWayMs, () => sink.end()));
  }
}

/**
 * A closed port is not redirected, because the proxy would make it look open. `net.connect` passes its arguments as one
 * array, and `tls.connect` passes them separately.
 */
function redirectScript(routes: Readonly<Record<number, number>>): string {
  return `const { Socket } = require('node:net');
const { existsSync, readFileSync } = require('node:fs');
const routes = ${JSON.stringify(routes)};
const tables = ['/proc/net/tcp', '/proc/net/tcp6'].filter((path) => existsSync(path));
function isListening(port) {
  const row = new RegExp(':0*' + Number(port).toString(16) + ' 0+:0000 0A ', 'i');
  return tables.some((path) => row.test(readFileSync(path, 'latin1')));
}
const { connect } = Socket.prototype;
Socket.prototype.connect = function (...given) {
  const args = Array.isArray(given[0]) ? given[0] : given;
  const port = routes[args[0]?.port];
  if (port !== undefined && isListening(args[0].port)) args[0] = { ...args[0], host: '${loopback}', port };
  return connect.apply(this, given);
};
`;
}
