/** Serves `/metrics` and `/metrics/etcd`. An agent that is never scraped loads none of the code that collects them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type UpgradeRequest, withoutIpv4Prefix } from '@etcd-agent/platform';
import { metricsPaths } from '@etcd-agent/protocol';
import type { StoredIdentity } from '../../host/state/store.js';
import { revokedClientsReader } from '../../member/config/revocation-files.js';
import { boundedRead } from './bounded-read.js';
import type { MetricSources, MetricsCollector } from './collector.js';
import { authorizeMetricsClient } from './monitor-access.js';
import { PeerReports } from './peer-reports.js';
import { EtcdMetricsRelay, sendTextResponse } from './relay.js';

/** The limit applies to each path separately, so that a hanging etcd cannot block `/metrics`. */
const requestsMax = 8;
/** Further scrapers get a connection per request, which leaves the listener's other connections for RPC. */
const keptConnectionsMax = 16;
/** A retired node stays a Prometheus target until the operator updates the targets. This keeps the alert rules quiet. */
const retiredMetrics = '# TYPE etcd_agent_member_expected gauge\netcd_agent_member_expected 0';

export class MetricsEndpoint {
  /** Returns the serial numbers in this node's client revocation list, or undefined if it has never been readable. */
  readonly revoked: () => Promise<ReadonlySet<string> | undefined>;
  private readonly peers: PeerReports;
  private readonly etcd = new EtcdMetricsRelay();
  private readonly running = new Map<string, number>(Object.values(metricsPaths).map((path) => [path, 0]));
  private readonly kept = new Set<Socket>();
  private collector: Promise<MetricsCollector> | undefined;

  constructor(
    private readonly sources: MetricSources,
    private readonly identity: () => StoredIdentity | undefined,
  ) {
    const { host } = sources;
    const freshness = { reuseMs: 0, keepMs: Number.POSITIVE_INFINITY };
    this.revoked = boundedRead(host.clock, freshness, revokedClientsReader(host));
    this.peers = new PeerReports(host, identity);
  }

  /** Returns false, without responding, if the request is not for a metrics path. */
  handle(arrival: UpgradeRequest, request: IncomingMessage, response: ServerResponse): boolean {
    const path = arrival.path.split('?')[0]!;
    if (!this.running.has(path)) return false;
    this.serve(path, arrival, request, response).catch((error: unknown) => {
      this.sources.host.log.error({ err: error, path }, 'cannot serve metrics');
      if (response.headersSent) response.destroy();
      else sendTextResponse(response, 500, "cannot collect the metrics; see the agent's log");
    });
    return true;
  }

  close(): void {
    this.peers.close();
    this.etcd.close();
  }

  private async serve(
    path: string,
    arrival: UpgradeRequest,
    request: IncomingMessage,
    response: ServerResponse,
  ) {
    const { clock, log, store } = this.sources.host;
    const refuse = (status: number, reason: string) => {
      log.warn({ remoteAddress: withoutIpv4Prefix(arrival.remoteAddress), path, reason }, 'scrape rejected');
      sendTextResponse(response.setHeader('connection', 'close'), status, reason);
    };
    const access = await authorizeMetricsClient(arrival, {
      identity: this.identity(),
      now: clock.now(),
      isRevoked: (serial) => this.isRevoked(serial),
    });
    if (access.kind === 'refused') return refuse(access.status, access.reason);
    if (request.method !== 'GET') return refuse(405, 'only GET is allowed');
    if (request.socket.destroyed) return;
    if (!this.admit(path, request.socket, response)) return refuse(429, 'too many scrapes are in progress');
    if ((await store.retirement()) !== undefined)
      return sendTextResponse(response, 200, path === metricsPaths.agent ? retiredMetrics : '');

    this.collector ??= import('./collector.js').then(({ openMetricsCollector }) =>
      openMetricsCollector(this.sources),
    );
    const collector = await this.collector;
    if (path === metricsPaths.agent) {
      const { contentType, text } = await collector.render({
        monitor: access,
        offsets: this.peers.offsets(),
      });
      response.writeHead(200, { 'content-type': contentType }).end(text);
      return;
    }
    const target = await collector.etcdTarget();
    if (target === undefined)
      sendTextResponse(response, 502, "this node's etcd certificates are missing or unreadable");
    else if (!request.socket.destroyed) this.etcd.relay(target, request.headers, response);
  }

  private async isRevoked(serial: string): Promise<boolean | undefined> {
    const { store } = this.sources.host;
    // A newly enrolled node has not received the revocation lists yet.
    if ((await store.spec()) === undefined && (await store.retirement()) === undefined) return undefined;
    const [own] = await Promise.all([this.revoked(), this.peers.start()]);
    return this.peers.isRevoked(serial) || own?.has(serial);
  }

  /** Counts the request until it ends. Returns false if too many are in progress. */
  private admit(path: string, socket: Socket, response: ServerResponse): boolean {
    const add = (count: number) => this.running.set(path, this.running.get(path)! + count);
    if (this.running.get(path)! >= requestsMax) return false;
    add(1);
    let isCounted = true;
    const release = () => {
      if (isCounted) add(-1);
      isCounted = false;
      socket.off('close', release);
    };
    // A pipelined response that is still queued gets no event when its connection closes.
    socket.once('close', release);
    response.once('close', release);
    if (!this.kept.has(socket) && this.kept.size < keptConnectionsMax) {
      this.kept.add(socket);
      socket.once('close', () => this.kept.delete(socket));
    }
    if (!this.kept.has(socket)) response.setHeader('connection', 'close');
    return true;
  }
}
