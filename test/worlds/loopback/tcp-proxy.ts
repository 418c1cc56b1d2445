/**
 * An in-process TCP proxy that can block one direction between two parties, like a network that drops packets:
 * connections stay open, but no data arrives. It can also delay data. The caller identifies the source of each connection.
 */
import { once } from 'node:events';
import { createConnection, createServer, type Server, type Socket } from 'node:net';
import { sleep } from '../../support/index.js';

/** The sender or receiver while the source of a connection is still being identified. */
export const unidentifiedSource = 'unidentified';

export interface ProxyOptions {
  readonly listenPort: number;
  readonly targetPort: number;
  readonly to: string;
  /** Identifies the party that opened a connection from this source port. */
  readonly findSourceNode: (port: number) => Promise<string>;
  readonly mayPass: (sender: string, receiver: string) => boolean;
  /** The one-way delay of data that is sent now. Defaults to none. */
  readonly delayMs?: (sender: string, receiver: string) => number;
}

export class TcpProxy {
  private readonly links = new Set<Link>();

  private constructor(private readonly server: Server) {}

  static async start(options: ProxyOptions): Promise<TcpProxy> {
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true });
    const proxy = new TcpProxy(server);
    server.on('connection', (dialler) => void proxy.accept(dialler, options));
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(options.listenPort, '127.0.0.1', () => resolve());
    });
    return proxy;
  }

  /** Pauses or resumes each connection. Call it whenever the result of `mayPass` changes. */
  refresh(): void {
    for (const link of this.links) link.refresh();
  }

  async close(): Promise<void> {
    for (const link of this.links) link.end();
    await new Promise<void>((resolve) => this.server.close(() => resolve()));
  }

  private async accept(dialler: Socket, options: ProxyOptions): Promise<void> {
    dialler.on('error', () => {});
    const port = dialler.remotePort;
    const target = createConnection({ port: options.targetPort, host: '127.0.0.1', allowHalfOpen: true });
    target.on('error', () => dialler.destroy());
    // Identifying the source is expensive, and peers redial a stopped member many times per second.
    if (!(await once(target, 'connect').catch(() => false))) return;
    if (dialler.destroyed) return void target.destroy();
    // `close` would wait forever for a connection that was still being set up when it began.
    if (!this.server.listening) {
      target.destroy();
      return void dialler.destroy();
    }
    const link = new Link(dialler, target, options);
    this.links.add(link);
    dialler.once('close', () => {
      link.end();
      this.links.delete(link);
    });
    link.from = port === undefined ? 'outside' : await options.findSourceNode(port);
    link.refresh();
  }
}

/** One proxied connection. Each direction can be paused separately. */
class Link {
  from = unidentifiedSource;
  /** The latest delayed delivery to each socket. Later data waits for it, which preserves the order. */
  private readonly deliveries = new Map<Socket, Promise<void>>();

  constructor(
    private readonly dialler: Socket,
    private readonly target: Socket,
    private readonly options: ProxyOptions,
  ) {
    this.target.on('error', () => this.end());
    this.target.once('close', () => this.end());
    this.pump(dialler, this.target, () => options.delayMs?.(this.from, options.to) ?? 0);
    this.pump(this.target, dialler, () => options.delayMs?.(options.to, this.from) ?? 0);
    this.refresh();
  }

  refresh(): void {
    const { from } = this;
    const { to, mayPass } = this.options;
    for (const [socket, passes] of [
      [this.dialler, mayPass(from, to)],
      [this.target, mayPass(to, from)],
    ] as const) {
      if (passes) socket.resume();
      else socket.pause();
    }
  }

  /** Closes both sockets, after delivering any delayed data. */
  end(): void {
    void Promise.all(this.deliveries.values()).then(() => {
      this.dialler.destroy();
      this.target.destroy();
    });
  }

  private pump(source: Socket, sink: Socket, delayMs: () => number): void {
    const forward = (deliver: () => void) => {
      const previous = this.deliveries.get(sink);
      if (previous === undefined && delayMs() === 0) deliver();
      else
        this.deliveries.set(sink, Promise.all([previous, delayMs() > 0 && sleep(delayMs())]).then(deliver));
    };
    // Nagle's algorithm would add up to 40 ms of its own.
    sink.setNoDelay(true);
    source.on('data', (chunk) => forward(() => sink.write(chunk)));
    source.on('end', () => forward(() => sink.end()));
  }
}
