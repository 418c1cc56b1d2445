/**
 * Reports repairs and problems to the topology's webhook. It only reads the healing loop's results and shares no lock
 * with it. Without a webhook in the spec, it has no timers and no files.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { fallBackTo } from '@etcd-agent/platform';
import {
  Fault,
  type MemberSpec,
  problemTypes,
  serializeWebhookConfig,
  type WebhookConfig,
  type WebhookDeliveryResult,
  type WebhookStatus,
  webhookConfigSchema,
} from '@etcd-agent/protocol';
import type { AgentHost, PeerDeliveries } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import { StateFile } from '../../host/state/state-file.js';
import type { ClusterOutageWatch } from '../outages/cluster-outage-watch.js';
import { type OutboxDependencies, WebhookOutbox, type WebhookState, webhookStateSchema } from './outbox.js';
import { type WebhookSender, webhookTestNotice } from './plan/notice.js';
import { outageNotices, planNotices, repairNotices } from './plan/plan-notices.js';
import type { ProblemChecks } from './plan/problems.js';

const checkMsMax = 5_000;
const checksPerDelay = 4;
const peerResponseMsMax = 5_000;
const noProblems = Object.fromEntries<ProblemChecks[keyof ProblemChecks]>(
  problemTypes.map((type) => [type, []]),
) as ProblemChecks;

export type NotifierHost = Pick<AgentHost, 'files' | 'paths' | 'store' | 'heal' | 'clock' | 'log' | 'peers'>;

interface NotifierDependencies extends Pick<OutboxDependencies, 'events' | 'deliver'> {
  /** Returns undefined if the agent has no recent observation. */
  findings(): Promise<ProblemChecks | undefined>;
  readonly clusterOutages: Pick<ClusterOutageWatch, 'outages'>;
}

interface Session {
  readonly outbox: WebhookOutbox;
  readonly sender: WebhookSender;
  readonly checks: Loop;
  /** Aborts test messages. */
  readonly stop: AbortController;
}

export class WebhookNotifier {
  private readonly configFile: StateFile<WebhookConfig>;
  private readonly stateFile: StateFile<WebhookState>;
  private readonly changes = new Mutex();
  private config: WebhookConfig | undefined;
  private session: Session | undefined;
  private changedAtMs: ReadonlyMap<string, number> = new Map();
  /** The keys of the problems that this agent would resolve if no peer still saw them. */
  private clearedKeys: readonly string[] = [];
  private isClosed = false;

  constructor(
    private readonly host: NotifierHost,
    private readonly parts: NotifierDependencies,
  ) {
    const { files, paths } = host;
    this.configFile = new StateFile(files, join(paths.keysDir, 'webhook.json'), {
      schema: webhookConfigSchema,
      onDamage: 'absent',
    });
    this.stateFile = new StateFile(files, join(paths.stateDir, 'webhook.json'), {
      schema: webhookStateSchema,
      onDamage: 'absent',
    });
  }

  /** Starts or stops according to the stored spec, and stores `given`. Without a webhook, deletes both files. */
  configure(given?: WebhookConfig): Promise<void> {
    return this.changes.run(async () => {
      if (this.isClosed) return;
      const spec = await this.spec();
      if (spec?.webhook === undefined) {
        await this.stop();
        await this.configFile.save(undefined);
        return this.stateFile.save(undefined);
      }
      this.session ??= await this.start(spec);
      const config = given ?? this.config ?? (await this.configFile.read());
      if (given !== undefined) await this.configFile.save(given);
      if (config !== this.config) this.session.outbox.use(config);
      this.config = config;
    });
  }

  /** Runs `configure` in the background. Call it at startup and after the spec has changed. */
  refresh(): void {
    this.configure().catch((error: unknown) =>
      this.host.log.error({ err: error }, 'cannot configure the webhook'),
    );
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.changes.run(() => this.stop());
  }

  status(): Promise<WebhookStatus> {
    return this.changes.run(async () => {
      const { config } = this;
      const { firing = [], queue = [], failure = null } = this.session?.outbox.state ?? {};
      return {
        config: config === undefined ? null : { sha256: digestOf(config), settings: config.settings },
        firing: firing.map(({ key }) => key),
        queued: queue.length,
        failure,
      };
    });
  }

  /** Answers `peer.deliveries`. */
  deliveries(): PeerDeliveries {
    const { config, session } = this;
    if (config === undefined || session === undefined)
      return { sha256: null, claim: null, firing: [], delivered: [] };
    const firing = session.outbox.state.firing
      .map(({ key }) => key)
      .filter((key) => !this.clearedKeys.includes(key));
    return { sha256: digestOf(config), firing, ...session.outbox.claims.report() };
  }

  async test(): Promise<WebhookDeliveryResult> {
    const { config, session } = await this.changes.run(async () => ({
      config: this.config,
      session: this.session,
    }));
    if (config === undefined || session === undefined)
      throw new Fault('refused', 'this agent has not received the webhook URL', 'coordinator apply -f FILE');
    const notice = webhookTestNotice(session.sender, this.host.clock.now().getTime());
    return session.outbox.sendNow(notice, config, session.stop.signal);
  }

  /** A retired node keeps its webhook until it has resolved the problems that it reported. */
  private async spec(): Promise<MemberSpec | undefined> {
    const { store } = this.host;
    const spec = await store.spec();
    if (spec !== undefined) return spec;
    const { firing = [], queue = [] } = this.session?.outbox.state ?? (await this.stateFile.read()) ?? {};
    return firing.length + queue.length > 0 ? (await store.retirement())?.spec : undefined;
  }

  private async start(spec: MemberSpec): Promise<Session> {
    const { clock, log, heal } = this.host;
    const sender = { cluster: spec.cluster.name, reporter: spec.node };
    const stored = await this.stateFile.read();
    const announced = announcedIds((await heal.read()).history, this.parts.clusterOutages.outages);
    const outbox = new WebhookOutbox(
      {
        ...this.parts,
        clock,
        log,
        sender,
        file: this.stateFile,
        queryPeers: (signal) => this.queryPeers(signal),
      },
      stored ?? { firing: [], announced, queue: [], failure: null },
    );
    if (stored === undefined) await outbox.add([]);
    outbox.start();
    const checks = new Loop();
    checks.start(clock, {
      iterate: (signal) => this.check(outbox, signal),
      delayMs: () => checkMsMax,
      onError: (error) => log.error({ err: error }, 'cannot check for problems to report'),
    });
    return { outbox, sender, checks, stop: new AbortController() };
  }

  /** Omits agents that do not answer, and those with another configuration, which may post to another receiver. */
  private async queryPeers(signal: AbortSignal): Promise<(PeerDeliveries & { node: string })[]> {
    const { store, peers } = this.host;
    const [spec, self] = await Promise.all([store.spec(), store.identity()]).catch(
      fallBackTo([], this.host.log, 'cannot read the spec or the identity'),
    );
    if (spec === undefined || self === undefined || signal.aborted) return [];
    const queries = Promise.all(
      spec.agents
        .filter(({ name }) => name !== spec.node && !spec.unwanted.includes(name))
        .map((peer) =>
          peers.deliveries(peer, self, peerResponseMsMax).then(
            (response) => [{ ...response, node: peer.name }],
            () => [],
          ),
        ),
    );
    // A claim polls with the same signal for up to a minute, so each query must remove its listener.
    const finished = new AbortController();
    const aborted = once(signal, 'abort', { signal: finished.signal }).then(() => []);
    const responses = await Promise.race([queries, aborted]).finally(() => finished.abort());
    const own = this.config && digestOf(this.config);
    return responses.flat().filter(({ sha256 }) => sha256 === own);
  }

  private async stop(): Promise<void> {
    this.session?.stop.abort();
    await Promise.all([this.session?.outbox.close(), this.session?.checks.close()]);
    this.session = undefined;
    this.config = undefined;
    this.changedAtMs = new Map();
    this.clearedKeys = [];
  }

  /** Queues the notices that are due, and returns the time until the next check. */
  private async check(outbox: WebhookOutbox, signal: AbortSignal): Promise<number> {
    const { store, heal, clock } = this.host;
    const spec = await this.spec();
    if (spec?.webhook === undefined) {
      // `adopt undo` and a retirement remove the spec without sending a new one.
      this.refresh();
      return checkMsMax;
    }
    const cluster = spec.cluster.name;
    const { delayMs } = spec.webhook;
    const { history } = await heal.read();
    const isRetired = (await store.spec()) === undefined;
    const findings = isRetired ? noProblems : await this.parts.findings();
    const before = { firing: outbox.state.firing, changedAtMs: this.changedAtMs };
    const moment = {
      cluster,
      delayMs: isRetired ? 0 : delayMs,
      nowMs: clock.monotonicMs(),
      wallMs: clock.now().getTime(),
    };
    // The last agent that sees a problem resolves it. Each publishes the end before it asks, so two cannot both wait.
    this.clearedKeys = planNotices(before, findings, moment)
      .notices.filter(({ status, node }) => status === 'resolved' && node !== spec.node)
      .map(({ key }) => key);
    const peers = this.clearedKeys.length > 0 ? await this.queryPeers(signal) : [];
    if (signal.aborted) return 0;
    const firingOnPeers = peers.flatMap(({ firing }) => firing);
    const planned = planNotices(before, findings, moment, firingOnPeers);
    this.changedAtMs = planned.changedAtMs;
    const repairs = history.map((each) => ({
      ...each,
      startedMs: Date.parse(each.startedAt),
      finishedMs: Date.parse(each.endedAt),
    }));
    const { outages } = this.parts.clusterOutages;
    const notices = [
      ...repairNotices(repairs, outbox.state.announced, { cluster, node: spec.node }),
      ...planned.notices,
      ...outageNotices(outages, outbox.state.announced, cluster),
    ];
    if (notices.length > 0)
      await outbox.add(notices, {
        firing: [...planned.firing],
        announced: announcedIds(history, outages),
      });
    return Math.min(checkMsMax, delayMs / checksPerDelay);
  }
}

function announcedIds(
  repairs: readonly { readonly newMemberId: string }[],
  outages: readonly { readonly id: string }[],
): string[] {
  return [...repairs.map(({ newMemberId }) => newMemberId), ...outages.map(({ id }) => id)];
}

function digestOf(config: WebhookConfig): string {
  return createHash('sha256').update(serializeWebhookConfig(config)).digest('hex');
}
