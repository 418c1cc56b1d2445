/**
 * The agent's side of a start without an agent (see docs/dev/data-safety.md). It maintains the boot permit, answers
 * starts that are waiting, and reports a start that was not verified.
 */
import { bootFilePaths, bootPermitText, FileError, startVerdictText } from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';
import type { Mutex } from '../host/mutex.js';
import { readOptionalText } from '../host/read-optional-text.js';
import { bootPermitFile, revokeBootPermit } from '../host/state/boot-permit.js';
import type { EventLog } from '../host/state/events.js';
import type { HealAssessment } from './assessment.js';
import { planBootPermit, planStartVerdict } from './plan/boot-permit.js';

interface Parts {
  readonly mutex: Mutex;
  readonly events: EventLog;
  /** Whether the state that the assessment was based on may have changed. */
  readonly isOld: (assessment: HealAssessment) => Promise<boolean>;
  /** Compares this member's keys with a peer's as soon as both are healthy. */
  readonly compare: () => Promise<'equal' | 'different'>;
}

export class BootGuard {
  private unverified: 'unreported' | 'reported' | 'comparing' = 'unreported';
  private lastFailure: string | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly parts: Parts,
  ) {}

  /** Call this before the assessment's step runs. A file error is logged, because it must not stop healing. */
  async update(assessment: HealAssessment): Promise<void> {
    if (this.host.services.kind !== 'systemd') return;
    await this.attempt(() => this.updateBootPermit(assessment));
    await this.attempt(() => this.respondToStartRequest(assessment));
    if (!assessment.observation.light) await this.attempt(() => this.reportUnverifiedStart(assessment));
  }

  private async attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      if (error.message !== this.lastFailure)
        this.host.log.warn({ err: error }, 'cannot update the files that let etcd start without the agent');
      this.lastFailure = error.message;
    }
  }

  private async respondToStartRequest({ observed, plan }: HealAssessment): Promise<void> {
    const { files, paths, clock } = this.host;
    const verdict = planStartVerdict(observed, plan);
    if (verdict === undefined || !(await files.exists(paths.runDir))) return;
    const text = startVerdictText(verdict, Math.round(clock.monotonicMs()));
    await files.writeAtomic(bootFilePaths(paths.diskVerified).verdict, text, { mode: 0o644, volatile: true });
  }

  private async updateBootPermit(assessment: HealAssessment): Promise<void> {
    const { files, paths } = this.host;
    const permitAction = planBootPermit(assessment.observed, assessment.plan);
    if (permitAction === 'keep') return;
    if (permitAction === 'revoke') return revokeBootPermit(files, paths);
    const path = bootPermitFile(paths);
    const text = await bootPermitText(files, { dataDir: assessment.spec.etcd.dataDir });
    if (text === undefined || text === (await readOptionalText(files, path))) return;
    // A restore or removal revokes the permit while it holds the mutex.
    await this.parts.mutex.run(async () => {
      if (!(await this.parts.isOld(assessment))) await files.writeAtomic(path, text, { mode: 0o600 });
    });
  }

  private async reportUnverifiedStart({ observed }: HealAssessment): Promise<void> {
    const { files, paths, log } = this.host;
    const { events } = this.parts;
    const path = bootFilePaths(paths.diskVerified).unverified;
    const startedAt = this.unverified === 'comparing' ? undefined : await readOptionalText(files, path);
    if (startedAt === undefined) return;
    const hasPeers = observed.peers.length > 0;
    const message = `systemd started etcd at ${startedAt.trim()} without verifying the disk, because no agent was working`;
    if (this.unverified === 'unreported') await events.record('started', 'unverifiedStart', message);
    this.unverified = 'reported';
    if (!hasPeers) return files.remove(path);
    const { disk, own } = observed;
    if (disk.kind === 'checked' && disk.behind) {
      await events.record('failed', 'unverifiedStart', `the unverified disk was rolled back: ${disk.why}`);
      return files.remove(path);
    }
    // Until the member serves, a returning agent may still show that its disk was rolled back.
    if (own.kind !== 'answers') return;
    this.unverified = 'comparing';
    void this.parts
      .compare()
      .then(async (result) => {
        const isEqual = result === 'equal';
        const outcome = isEqual
          ? "this member's data matches another running member's; a member that is down may still have newer writes"
          : 'the data differs between members';
        await events.record(
          isEqual ? 'done' : 'failed',
          'unverifiedStart',
          `after the unverified start, ${outcome}`,
        );
        await files.remove(path);
        this.unverified = 'unreported';
      })
      .catch((error: unknown) =>
        log.warn({ err: error }, 'cannot record the comparison after an unverified start'),
      );
  }
}
