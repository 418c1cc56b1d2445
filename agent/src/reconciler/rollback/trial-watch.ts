/**
 * After a configuration change, monitors etcd until a test write succeeds. If the new configuration fails, the agent
 * rolls it back without involving the coordinator.
 */
import { EtcdError, effectiveQuota } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { HealAssessment } from '../../heal/assessment.js';
import { incrementCounter } from '../../heal/execute/execute-heal.js';
import { verifyWritable } from '../../heal/execute/membership-calls.js';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { ConfigTrial } from '../../host/state/store.js';
import { hasLocalAddress } from '../../member/addresses.js';
import { databasePath, readDatabase } from '../../member/data/read-database.js';
import type { ReconcileWait } from '../../member/plan/plan.js';
import { pendingRestart } from '../../member/service/pending-restart.js';
import { sameSettings } from './begin-trial.js';
import type { ConfigTrialFacts } from './plan/plan-rollback.js';
import { canServe, planRollback, quotaRollbackReason } from './plan/plan-rollback.js';
import { revertCluster, revertMember } from './revert.js';

export class ConfigTrialWatch {
  private watched:
    | {
        readonly trial: ConfigTrial;
        readonly spec: MemberSpec;
        readonly sinceMs: number;
        failingSinceMs: number;
      }
    | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Healer,
    private readonly onStart: () => void,
  ) {}

  /**
   * If a configuration change is being verified or rolled back, runs the next step. The caller must hold the agent's
   * mutex.
   */
  async advance(assess: () => Promise<HealAssessment | undefined>): Promise<void> {
    const { host, healer } = this;
    const trial = await host.store.trial();
    if (trial === undefined) return;
    if (trial.stage === 'pending') return this.evaluate(trial, assess);
    if (trial.stage === 'reverting') return revertMember(host, healer, trial, this.onStart);
    if (trial.stage === 'reverted') return revertCluster(host, trial, await assess());
  }

  /**
   * Reports that a configuration change was rolled back. The report persists until the failed settings are removed from
   * the stored member spec.
   */
  async waiting(): Promise<ReconcileWait[]> {
    const trial = await this.host.store.trial();
    if (trial?.why === undefined || sameSettings(trial.good, (await this.host.store.spec())!.etcd)) return [];
    return [{ rule: 'rolledBack', reason: `the new configuration was rolled back: ${trial.why}` }];
  }

  private async evaluate(
    trial: ConfigTrial,
    assess: () => Promise<HealAssessment | undefined>,
  ): Promise<void> {
    const { host, healer } = this;
    const spec = (await healer.spec())!;
    if (trial.program === undefined && sameSettings(trial.good, spec.etcd))
      return host.store.saveTrial(undefined);
    const pending = await pendingRestart(host, spec);
    if (pending !== undefined && pending.settings.length > 0) {
      this.watched = undefined;
      return;
    }
    if (this.watched?.trial !== trial || !sameSettings(this.watched.spec.etcd, spec.etcd))
      this.watched = { trial, spec, sinceMs: healer.nowMs, failingSinceMs: healer.nowMs };
    const { watched } = this;
    const assessment = await assess();
    if (assessment === undefined || assessment.atMs < watched.sinceMs) return;
    if (!canServe(assessment.observed)) watched.failingSinceMs = assessment.atMs;
    const facts = await trialFacts(host, trial, assessment, assessment.atMs - watched.failingSinceMs);
    if (quotaRollbackReason(facts) === undefined && (await serves(assessment, facts)))
      return host.store.saveTrial(undefined);
    const why = planRollback(facts)?.slice(0, 400);
    if (why === undefined) return;
    await host.store.saveTrial({ ...trial, stage: 'reverting', why });
    await incrementCounter(host, host.heal, 'rollbacks_total');
    await healer.events.record(
      'decided',
      'rolledBack',
      `rolling back to the last good configuration: ${why}`,
    );
    await this.advance(assess);
  }
}

/**
 * Checks the member by sending it a test write. A write that is rejected because of an alarm still counts as a success,
 * unless the configuration change could have caused the alarm.
 */
async function serves(
  { spec, observation, observed }: HealAssessment,
  { lowersQuota }: ConfigTrialFacts,
): Promise<boolean> {
  const own = observation.endpoints.find(({ node }) => node === spec.node);
  if (own?.admin === undefined || own.list === undefined || observed.files.kind === 'damaged') return false;
  try {
    await verifyWritable(own.admin, spec.node);
    if (!lowersQuota) return true;
    // Check the database size as well as the alarms, because etcd starts rejecting writes before the NOSPACE alarm
    // appears.
    return (
      (own.status?.dbSizeBytes ?? 0) < effectiveQuota(spec.etcd) && (await own.admin.alarms()).length === 0
    );
  } catch (error) {
    if (error instanceof EtcdError) return false;
    throw error;
  }
}

async function trialFacts(
  host: AgentHost,
  { good, program }: ConfigTrial,
  { spec, observed, observation }: HealAssessment,
  failingMs: number,
): Promise<ConfigTrialFacts> {
  const { dataDir } = spec.etcd;
  const database = await host.files.stat(databasePath(dataDir));
  const others = observation.endpoints.filter(
    ({ node }) => node !== spec.node && !spec.unwanted.includes(node),
  );
  return {
    observed,
    failingMs,
    databaseBytes: database.kind === 'file' ? database.size : 0,
    lowersQuota: effectiveQuota(spec.etcd) < effectiveQuota(good),
    hasPreviousAddress: hasLocalAddress({ etcd: good }, host.machine.addresses()),
    versions: program && {
      previous: program.version,
      installed: await host.installedEtcd(),
      cluster: (
        await readDatabase(host, dataDir).catch((error: unknown) => {
          host.log.debug({ err: error }, 'cannot read the cluster version from the database');
          return undefined;
        })
      )?.clusterVersion,
      others: others.map(({ status }) => status?.version),
    },
  };
}
