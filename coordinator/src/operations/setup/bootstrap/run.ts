/** Implements `coordinator bootstrap`. */

import { stageCommand } from '../../../base/advice/route.js';
import type { CommandContext } from '../../../base/context.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import { viewCluster } from '../../../cluster/members/probe-members.js';
import type { Finding } from '../../../cluster/preflight/findings.js';
import { refuseDuringRestore } from '../../../cluster/record/finished-record.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { removeLeaving } from '../../change/apply/remove-leaving.js';
import type { Change, Outcome, RunOptions, Scope, Steps } from '../../runner/change.js';
import { runChange } from '../../runner/run-change.js';
import { BootstrapChecks } from './checks.js';
import { BootstrapExecution, type ExecutionParts, formatNodeList } from './execute.js';
import { BootstrapLinks } from './links.js';
import { type Observed, observeNodes, stepsFor } from './observe-and-plan.js';
import type { BootstrapStep } from './plan/plan.js';

type Plan = readonly BootstrapStep[];

export interface BootstrapRequest extends RunOptions<Observed, Plan> {
  readonly reset: boolean;
  /** How long to wait for the started members to become healthy. */
  readonly timeoutMs: number;
}

interface Result extends Awaited<ReturnType<typeof removeLeaving>> {
  readonly record: ClusterRecord;
  /** Preflight warnings. */
  readonly findings: readonly Finding[];
  /** The cluster state at the final verification, or undefined if etcd waits for a restore. */
  readonly seen: ClusterView | undefined;
}

export function bootstrap(
  context: CommandContext,
  request: BootstrapRequest,
): Promise<Outcome<Observed, Plan, Result>> {
  const checks = new BootstrapChecks(context);
  const change: Change<Observed, Plan, Result> = {
    action: loggedActions.bootstrap,
    interruptsMembers: true,
    affectsDependents: request.reset,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    observe: (scope) => context.progress.phase('Inspect the nodes', () => observe(context, request, scope)),
    plan: stepsFor,
    outline: (steps, { cluster: { topology, nodeAddresses } }) => ({
      steps: steps.map(wordsOf),
      nodes: nodeAddresses.map(({ name }) => name),
      confirmation: { question: `Bootstrap ${topology.name} on ${nodeAddresses.length} nodes?` },
      resume: stageCommand('bootstrap'),
    }),
    execute: (steps, observed, operation) =>
      execute({ context, checks, timeoutMs: request.timeoutMs }, steps, observed, operation),
    audit: ({ record: { clusterId, generation } }) => ({ after: { clusterId, generation } }),
  };
  // The checks normally run in the preflight step, after the nodes are enrolled and etcd is installed. Run them up
  // front in only three cases: for a dry run, before asking the user to confirm, and before a reset moves data aside.
  if (request.dryRun === true || request.yes !== true || request.reset)
    change.rehearse = (steps, observed) => checks.inAdvance(steps, observed);
  return runChange(context, change, request);
}

async function observe(
  { stateDir }: CommandContext,
  { reset }: BootstrapRequest,
  scope: Scope,
): Promise<Observed> {
  const cluster = await openCluster(stateDir);
  const record = await readClusterRecord(cluster.state);
  refuseDuringRestore(record);
  const links = new BootstrapLinks(cluster);
  scope.defer(() => links.close());
  await links.connect(record, false);
  // Always resume an interrupted reset. Otherwise some members would keep their old data.
  return observeNodes({ cluster, links, record, reset: reset || record?.resetting === true });
}

async function execute(
  parts: Omit<ExecutionParts, keyof Observed>,
  agreed: Plan,
  before: Observed,
  operation: Steps,
): Promise<Result> {
  let observed = before;
  const enrol = agreed.find(({ kind }) => kind === 'enrol');
  if (enrol !== undefined) {
    await operation.step(wordsOf(enrol), () =>
      parts.context.progress.phase('Enrol', () => before.links.connect(before.record, true)),
    );
    // Query the nodes again, because the plan may depend on the state of the newly enrolled nodes.
    observed = await observeNodes(before);
  }
  const steps = stepsFor(observed);
  const execution = new BootstrapExecution({ ...parts, ...observed });
  for (const step of steps) {
    if (step.kind === 'preflight') execution.issueEarly(steps);
    await operation.step(wordsOf(step), () => execution.execute(step));
  }
  if (observed.situation.lost !== undefined)
    return { record: execution.record!, findings: execution.warnings, seen: undefined, left: [], notes: [] };
  const { state, nodeAddresses } = observed.cluster;
  const { left, notes } = await removeLeaving(parts.context, operation);
  const staying = nodeAddresses.filter(({ name }) => !left.includes(name));
  // Reuse the result of the verification unless members were removed afterward.
  const seen =
    left.length === 0 ? execution.seen : await viewCluster(staying, await readAdminCredentials(state));
  return { record: execution.record!, findings: execution.warnings, seen, left, notes };
}

/** Formats a step for the audit log, such as `start n0, n1, n2`. */
function wordsOf(step: BootstrapStep): string {
  return 'nodes' in step ? `${step.kind} ${formatNodeList(step.nodes)}` : step.kind;
}
