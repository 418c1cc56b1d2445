/** The `data restore` operation for Kubernetes objects. Unlike a prefix, they are compared again after the prompt. */

import { type GuardedPut, kubernetes } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { ControllerLeaseWatch } from '../../../cluster/members/controller-lease.js';
import type { AuditedSteps, Change, ChangeOutline } from '../../runner/change.js';
import { formatKey } from '../keys/key-text.js';
import { type EtcdRequestLimits, etcdRequestLimits, txnBytesPerKey } from '../keys/plan/restore-plan.js';
import { keyAccessFailure } from '../keys/restore-failures.js';
import { KeyWriter } from '../keys/restore-keys.js';
import type { KeyRestoreResult } from '../keys/restore-prefix.js';
import { describeRestoreSource, formatRestoreSourceFlags } from '../keys/restore-request.js';
import { throttleProgress } from '../keys/throttle-progress.js';
import { describeTarget, restoreObjectsCommand } from './find-deletion.js';
import { createLiveObjectReader } from './live-reader.js';
import type { ObjectSelection } from './read-objects.js';

type Plan = kubernetes.RestorePlan;

/** Watches normally deliver a write within milliseconds. */
const watchDelayMs = 2_000;

export class RestoreObjectsChange implements Change<Plan, Plan, KeyRestoreResult> {
  readonly action = 'data restore';
  readonly interruptsMembers = false;
  readonly excludesMaintenance = false;
  readonly duringAdoption = 'onceTaken';
  private readonly reader: kubernetes.LiveKeyReader;
  private readonly limits: EtcdRequestLimits;
  private isShown = false;
  private readonly controllerLease = new ControllerLeaseWatch();

  /** @param show receives the first plan; undefined in a dry run, which does not check the controller manager */
  constructor(
    private readonly context: CommandContext,
    private readonly selection: ObjectSelection,
    private readonly show: ((plan: Plan) => void) | undefined,
  ) {
    this.reader = createLiveObjectReader(selection.keyClient);
    this.limits = etcdRequestLimits(selection.cluster.topology.etcd);
  }

  async observe(): Promise<Plan> {
    const { progress } = this.context;
    const plan = await progress.phase('Compare the objects', () => this.compare());
    if (!this.isShown) this.show?.(plan);
    this.isShown = true;
    if (plan.hazard === undefined || this.show === undefined) return plan;
    await progress.phase('Check that the controller manager is stopped', (report) =>
      this.requireIdleLease(plan.hazard!, report),
    );
    return plan;
  }

  plan(plan: Plan): Plan {
    return plan;
  }

  outline({ objects, risks, hazard, rewrites }: Plan): ChangeOutline {
    const { target, cluster, source, sourceRevision, deleted } = this.selection;
    const { name } = cluster.topology;
    const byKind = Map.groupBy(objects.filter(kubernetes.isRestored), ({ kind }) => kind);
    const origin = target.kind === 'objects' ? '' : ` from ${describeRestoreSource(this.selection)}`;
    const what = `${describeTarget(target)} in ${name}${origin}`;
    const steps = [...byKind].map(([kind, { length }]) => `restore ${kind} (${length})`);
    if (rewrites.length > 0) steps.unshift(`rewrite objects that share a revision (${rewrites.length})`);
    return {
      steps,
      confirmation:
        risks.length > 0
          ? { question: `This restores ${what}, although ${risks.join(', and ')}.`, name }
          : { question: `Restore ${what}?`, cluster: name },
      before: { target, source, sourceRevision, risks, hazard },
      resume:
        this.selection.command ??
        `${restoreObjectsCommand(target)} ${deleted ? `--deleted ${deleted.revision}` : formatRestoreSourceFlags(this.selection)}`,
    };
  }

  execute(plan: Plan, _observed: Plan, operation: AuditedSteps): Promise<KeyRestoreResult> {
    const { cancellation, progress } = this.context;
    return cancellation.abortable((signal) =>
      operation.step('restore the objects', () =>
        progress.phase('Restore the objects', (report) => this.write(plan, report, signal)),
      ),
    );
  }

  audit({ skipped: _, ...after }: KeyRestoreResult): {
    outcome: 'ok' | 'failed';
    after: Record<string, unknown>;
  } {
    return { outcome: after.interrupted || after.tooLarge + after.conflicts > 0 ? 'failed' : 'ok', after };
  }

  private async compare(): Promise<Plan> {
    const { target, objects, isFromOtherCluster } = this.selection;
    const live = await kubernetes.readLiveState(this.reader, target.root, objects);
    for (const object of objects) {
      const container = kubernetes.cascadeTargetAt(object);
      const current = live.objects.get(object.key);
      if (container && kubernetes.isTerminating(current) && current?.content?.uid !== object.content?.uid)
        throw new Failure({
          exit: 'refused',
          what: `another ${container.kind} named ${formatKey(keyBytes(container.name))} is being deleted`,
          next: `when it is gone: ${rerunCommand()}`,
        });
    }
    const plan = kubernetes.planRestore(objects, live, (decisions) => this.fitsTransaction(decisions));
    const risks = [...plan.risks];
    if (isFromOtherCluster) risks.push('the snapshot is from another cluster');
    if (
      plan.hazard !== undefined &&
      (await kubernetes.readControllerLease(this.reader, target.root)) === undefined
    )
      risks.push('the controller manager has no Lease that would show whether it is stopped');
    return { ...plan, risks };
  }

  private fitsTransaction(decisions: readonly kubernetes.RestoreDecision[]): boolean {
    const bytes = decisions.reduce(
      (sum, { object }) => sum + txnBytesPerKey(object.key.length, object.bytes),
      0,
    );
    return decisions.length <= this.limits.operations && bytes <= this.limits.bytes;
  }

  private async requireIdleLease(hazard: string, report: PhaseReporter): Promise<void> {
    if (await this.controllerLease.isRenewed(this.reader, this.selection.target.root, report))
      throw new Failure({
        exit: 'refused',
        what: 'the Kubernetes controller manager is running',
        cause: hazard,
        next: `${kubernetes.stopControllersAdvice}\nthen: ${rerunCommand()}`,
      });
  }

  private async write(
    { groups, rewrites }: Plan,
    { note }: PhaseReporter,
    signal: AbortSignal,
  ): Promise<KeyRestoreResult> {
    const startedMs = performance.now();
    const total = groups.reduce((sum, { decisions }) => sum + decisions.length, 0);
    const report = throttleProgress((restored) => note(`${restored} of ${total} objects`));
    const writer = new KeyWriter({
      keyClient: this.selection.keyClient,
      limits: this.limits,
      clock: systemClock,
      beforeBatch: ({ created, overwritten }) => report(created + overwritten),
    });
    const { tally } = writer;
    let end: 'complete' | 'interrupted';
    try {
      end = await writer.rewrite(rewrites.map(keyBytes), signal);
      for (const { decisions, isAtomic, waits } of groups) {
        if (waits) await systemClock.sleep(watchDelayMs);
        // Later groups depend on this one, so a skipped object requires a new plan.
        if (signal.aborted || tally.conflicts + tally.tooLarge > 0) break;
        if (isAtomic) end = await this.writeFamily(writer, decisions, signal);
        else end = await writer.writeAll(this.puts(decisions), signal);
      }
    } catch (error) {
      throw keyAccessFailure(
        error,
        `stopped after restoring ${tally.created + tally.overwritten} of ${total} objects`,
      );
    }
    const interrupted =
      end === 'interrupted' || (signal.aborted && tally.created + tally.overwritten < total);
    return { ...tally, interrupted, seconds: (performance.now() - startedMs) / 1_000 };
  }

  private async writeFamily(
    writer: KeyWriter,
    decisions: readonly kubernetes.RestoreDecision[],
    signal: AbortSignal,
  ): Promise<'complete' | 'interrupted'> {
    await writer.writeTogether([...this.puts(decisions)]);
    if (writer.tally.conflicts > 0) return 'complete';
    const sharing = kubernetes.keysSharingRevision(decisions.map(({ object }) => object));
    return writer.rewrite(sharing.map(keyBytes), signal);
  }

  private *puts(decisions: readonly kubernetes.RestoreDecision[]): Generator<GuardedPut> {
    for (const { object, live } of decisions)
      yield {
        key: keyBytes(object.key),
        value: this.selection.spool.load(object.offset, object.bytes),
        modRevision: live?.modRevision ?? '0',
      };
  }
}

function keyBytes(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}
