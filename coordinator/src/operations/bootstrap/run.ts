/** `coordinator bootstrap`: look, plan, ask, then carry the plan out step by step under the state's lock. */
import { coordinator } from '../../base/advice/coordinator.js';
import type { Progress } from '../../base/progress.js';
import { refuseWhileUnderWay } from '../../cluster/core/finished-record.js';
import { type Cluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import type { Finding } from '../../cluster/preflight/findings.js';
import { auditFailure } from '../../store/audit/audit.js';
import { beginOperation } from '../../store/audit/operation.js';
import type { StateLock } from '../../store/state/state-dir.js';
import { BootstrapExecution, list } from './execute.js';
import { BootstrapLinks } from './links.js';
import { type Observed, observeAndPlan } from './observe-and-plan.js';
import type { BootstrapStep } from './plan/plan.js';

export interface BootstrapOptions {
  readonly cluster: Cluster;
  readonly progress: Progress;
  readonly dryRun: boolean;
  readonly reset: boolean;
  /** How long the members may take to become healthy after their start. */
  readonly timeoutMs: number;
  /** Asked once, with the plan; false ends the bootstrap before anything was changed. The lock may be free while a person thinks. */
  readonly confirm: (steps: readonly BootstrapStep[], lock: StateLock | undefined) => Promise<boolean>;
}

export type BootstrapOutcome = { readonly steps: readonly BootstrapStep[] } & (
  | { readonly kind: 'planned' | 'declined' }
  | {
      readonly kind: 'done';
      /** Warnings of the preflight. */
      readonly findings: readonly Finding[];
      /** The cluster as the last check saw it. */
      readonly seen: ClusterView;
    }
);

export async function bootstrap(options: BootstrapOptions): Promise<BootstrapOutcome> {
  const links = new BootstrapLinks(options.cluster);
  if (options.dryRun) {
    try {
      return { kind: 'planned', steps: (await observe(options, links)).steps };
    } finally {
      links.close();
    }
  }
  const { state } = options.cluster;
  const lock = await state.lock('coordinator bootstrap');
  try {
    const decided = await decide(options, links, lock).catch(async (error: unknown) => {
      await auditFailure(state, { action: 'bootstrap' }, error);
      throw error;
    });
    return decided.isAgreed ? await carryOut(options, decided) : { kind: 'declined', steps: decided.steps };
  } finally {
    links.close();
    await lock.release();
  }
}

interface Decided extends Observed {
  readonly steps: readonly BootstrapStep[];
}

/** Reaches every enrolled node and plans. */
async function observe(
  { cluster, progress, reset }: BootstrapOptions,
  links: BootstrapLinks,
): Promise<Decided> {
  return progress.phase('Look at the nodes', async () => {
    const record = await readClusterRecord(cluster.state);
    refuseWhileUnderWay(record);
    // A reset that was cut short is a reset still: half of the members must not go on as if nothing were.
    const observed = { cluster, links, record, reset: reset || record?.resetting === true };
    await links.connect(record, false);
    return { ...observed, steps: await observeAndPlan(observed) };
  });
}

/** Plans, asks, and enrols the nodes that are new. */
async function decide(
  options: BootstrapOptions,
  links: BootstrapLinks,
  lock: StateLock,
): Promise<Decided & { readonly isAgreed: boolean }> {
  const observed = await observe(options, links);
  const { steps } = observed;
  const isAgreed = await options.confirm(steps, lock);
  if (!isAgreed || !steps.some(({ kind }) => kind === 'enrol')) return { ...observed, isAgreed };
  return options.progress.phase('Enrol', async () => {
    await links.connect(observed.record, true);
    // What the new identities show may change the plan: it is made again from what is true now.
    return { ...observed, isAgreed, steps: await observeAndPlan(observed) };
  });
}

async function carryOut(
  { cluster, progress, timeoutMs }: BootstrapOptions,
  { links, record, reset, steps }: Decided,
): Promise<BootstrapOutcome> {
  const execution = new BootstrapExecution({ cluster, progress, links, timeoutMs }, record, reset);
  const operation = await beginOperation(cluster.state, {
    action: 'bootstrap',
    nodes: cluster.nodeAddresses.map(({ name }) => name),
    plan: steps.map(wordsOf),
    resume: `${coordinator()} bootstrap`,
  });
  try {
    for (const step of steps) {
      if (step.kind === 'preflight') execution.issueEarly(steps);
      await operation.step(wordsOf(step), () => execution.execute(step));
    }
    const { clusterId, generation } = execution.record!;
    await operation.finish('ok', { clusterId, generation });
  } catch (error) {
    await operation.fail(error);
    throw error;
  }
  const findings = execution.findings.filter(({ result }) => result === 'warn');
  // Every plan ends with the verification.
  return { kind: 'done', steps, findings, seen: execution.seen! };
}

/** A step in the audit log: `start n0, n1, n2`. */
function wordsOf(step: BootstrapStep): string {
  return 'nodes' in step ? `${step.kind} ${list(step.nodes)}` : step.kind;
}
