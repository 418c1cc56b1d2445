/**
 * Reports what the running agent is doing: as the status line for systemd, and as a file in the run directory for
 * `etcd-agent status`. The file is written only when its content changes, so an idle agent writes nothing.
 */

import { fallBackTo } from '@etcd-agent/platform';
import {
  certificateUse,
  degradesCluster,
  isFault,
  type NodeObservation,
  problemCatalog,
  problemIdOf,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import { certificateViews } from '../../certificates/node-keys.js';
import type { HealAssessment } from '../../heal/assessment.js';
import { waitsAndReports } from '../../heal/plan/plan-heal.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { hasLostSpec } from '../../host/state/lost-spec.js';
import { StateFile } from '../../host/state/state-file.js';
import { type StatusLineFacts, statusLine } from './status-line.js';

const everyMs = 2_000;
/** Unexpired certificates are read rarely, because their expiry time is known. */
const certificatesMs = 60_000;

const activitySchema = z.object({
  /** Identifies a file that a killed agent has left behind. */
  pid: z.int(),
  /** The repair or healing step in progress. */
  action: z.string().nullable(),
  pausedUntil: z.string().nullable(),
  waiting: z.array(
    z.object({
      rule: z.string(),
      cause: z.string().optional(),
      reason: z.string(),
      evidence: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).optional(),
    }),
  ),
  /** The rules that have waited long enough to degrade the cluster. */
  degrading: z.array(z.string()),
});
export type AgentActivity = z.infer<typeof activitySchema>;

export function activityFile({ files, paths }: Pick<AgentHost, 'files' | 'paths'>): StateFile<AgentActivity> {
  return new StateFile(files, paths.activity, {
    schema: activitySchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });
}

interface Loops {
  readonly healer: {
    lastAssessment(): HealAssessment | undefined;
    readonly stepFailure?: string | undefined;
  };
  waiting(): StatusLineFacts['waiting'];
}

export class ActivityReport {
  private readonly loop = new Loop();
  private certificates: NodeObservation['certificates'] = [];
  private certificatesAtMs = Number.NEGATIVE_INFINITY;
  private isSpecLost = false;
  private isSpecAbsent = false;
  private retirement: StatusLineFacts['retirement'];
  private written = '';
  private warned: readonly string[] = [];

  constructor(
    private readonly host: AgentHost,
    private readonly loops: Loops,
    private readonly identity: () => StatusLineFacts['identity'],
    private readonly durations: () => Record<string, number> = () => ({}),
  ) {}

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: () => this.update(),
      delayMs: () => everyMs,
      onError: (error) => this.host.log.debug({ err: error }, "cannot report the agent's activity"),
    });
  }

  close(): Promise<void> {
    return this.loop.close();
  }

  statusLine(): string {
    const assessment = this.loops.healer.lastAssessment();
    return statusLine({
      identity: this.identity(),
      assessment,
      waiting: this.loops.waiting(),
      expired: this.expired(),
      retirement: this.retirement,
      isSpecLost: this.isSpecLost && assessment === undefined,
      isSpecAbsent: this.isSpecAbsent,
    });
  }

  /** A previous CA is still trusted during a rotation, but nothing on this node depends on it. */
  private expired(): string[] {
    const nowMs = this.host.clock.now().getTime();
    return this.certificates
      .filter(({ name, notAfter }) => certificateUse(name) !== 'previous' && Date.parse(notAfter) <= nowMs)
      .map(({ name }) => name);
  }

  private async update(): Promise<void> {
    const { host } = this;
    const nowMs = host.clock.monotonicMs();
    const isConfigured = this.loops.healer.lastAssessment() !== undefined;
    if (nowMs - this.certificatesAtMs >= certificatesMs || this.expired().length > 0) {
      this.certificatesAtMs = nowMs;
      this.certificates = await certificateViews(host).catch(
        fallBackTo(this.certificates, host.log, 'cannot read the certificates'),
      );
    }
    this.retirement = await host.store.retirement();
    this.isSpecLost = !isConfigured && (await hasLostSpec(host));
    this.isSpecAbsent = !isConfigured && (await host.store.spec()) === undefined;
    const activity = this.activity();
    this.warnAboutProblems(activity);
    const text = JSON.stringify(activity);
    if (text === this.written) return;
    // Only root may read it, because a wait can name the applications' key prefixes.
    await host.files.writeAtomic(host.paths.activity, text, { mode: 0o600, volatile: true });
    this.written = text;
  }

  /** Logs each problem once, when it degrades the cluster or a pause blocks its repair. Its events are only informational. */
  private warnAboutProblems({ waiting, degrading }: AgentActivity): void {
    const problems = waiting.filter(
      (wait) =>
        degrading.includes(wait.rule) ||
        (wait.cause === 'notPaused' && isFault(problemCatalog[problemIdOf(wait)])),
    );
    for (const wait of problems)
      if (!this.warned.includes(wait.rule)) this.host.log.warn({ problem: problemIdOf(wait) }, wait.reason);
    this.warned = problems.map(({ rule }) => rule);
  }

  private activity(): AgentActivity {
    const { observed, plan } = this.loops.healer.lastAssessment() ?? {};
    const repair = observed?.journal && `repairing, ${observed.journal.stage} (${observed.journal.rule})`;
    const step = plan?.decision && `${plan.decision.step.kind}: ${plan.decision.why}`;
    const waiting = [...waitsAndReports(plan), ...this.loops.waiting()];
    return {
      pid: process.pid,
      action: [repair ?? step, this.loops.healer.stepFailure].filter(Boolean).join('; ') || null,
      pausedUntil: observed?.pause?.until ?? null,
      waiting,
      degrading: waiting.filter((wait) => degradesCluster(wait, this.durations())).map(({ rule }) => rule),
    };
  }
}
