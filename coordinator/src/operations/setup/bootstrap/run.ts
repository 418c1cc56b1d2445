/** Implements `coordinator bootstrap`. */

import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import type { PreflightFinding } from '../../../cluster/preflight/findings.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { refuseDuringRestore } from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { removeLeavingMembers } from '../../change/apply/remove-leaving.js';
import type {
  AuditedSteps,
  Change,
  ChangeOutcome,
  ResourceScope,
  RunChangeOptions,
} from '../../runner/change.js';
import { runChange } from '../../runner/run-change.js';
import { BootstrapChecks } from './checks.js';
import { BootstrapExecution, type BootstrapExecutionOptions, formatNodeList } from './execute.js';
import { BootstrapLinks } from './links.js';
import {
  type BootstrapObservation,
  observeBootstrapNodes,
  requireBootstrapSteps,
} from './observe-and-plan.js';
import type { BootstrapStep } from './plan/plan.js';

type Plan = readonly BootstrapStep[];

export interface BootstrapRequest extends RunChangeOptions<BootstrapObservation, Plan> {
  readonly reset: boolean;
  readonly disconnectClients?: boolean;
  /** The command that runs the bootstrap as one of its stages. */
  readonly resume?: string | undefined;
  /** How long to wait for the started members to become healthy. */
  readonly timeoutMs: number;
}

interface Result extends Awaited<ReturnType<typeof removeLeavingMembers>> {
  readonly record: ClusterRecord;
  /** Preflight warnings. */
  readonly findings: readonly PreflightFinding[];
  /** Why the backups or alerts of a node that has joined do not work. */
  readonly unmet: readonly string[];
  /** The cluster state at the final verification, or undefined if etcd waits for a restore. */
  readonly observation: ClusterView | undefined;
}

export function bootstrap(
  context: CommandContext,
  request: BootstrapRequest,
): Promise<ChangeOutcome<BootstrapObservation, Plan, Result>> {
  const checks = new BootstrapChecks(context);
  const change: Change<BootstrapObservation, Plan, Result> = {
    action: loggedActions.bootstrap,
    interruptsMembers: true,
    patroniCheck: 'notNeeded',
    affectsDependents: request.reset,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    observe: (scope) => context.progress.phase('Inspect the nodes', () => observe(context, request, scope)),
    plan: requireBootstrapSteps,
    outline: (steps, { cluster: { topology, nodeAddresses } }) => ({
      steps: steps.map(formatStep),
      nodes: nodeAddresses.map(({ name }) => name),
      confirmation: { question: `Bootstrap ${topology.name} on ${nodeAddresses.length} nodes?` },
      resume: request.resume ?? `${coordinator()} bootstrap`,
    }),
    execute: (steps, observed, operation) =>
      execute({ context, checks, timeoutMs: request.timeoutMs }, steps, observed, operation, request),
    audit: ({ record: { clusterId, generation } }) => ({ after: { clusterId, generation } }),
  };
  // The checks normally run in the preflight step, after the nodes are enrolled and etcd is installed. Run them up
  // front in only three cases: for a dry run, before asking the user to confirm, and before a reset moves data aside.
  if (request.dryRun === true || request.yes !== true || request.reset)
    change.rehearse = (steps, observed) => checks.runEarlyChecks(steps, observed);
  return runChange(context, change, request);
}

async function observe(
  { stateDir }: CommandContext,
  { reset }: BootstrapRequest,
  scope: ResourceScope,
): Promise<BootstrapObservation> {
  const cluster = await openCluster(stateDir);
  const record = await readClusterRecord(cluster.state);
  await refuseDuringRestore(cluster.state, record);
  const links = new BootstrapLinks(cluster);
  scope.defer(() => links.close());
  await links.connect(record, false);
  // Always resume an interrupted reset. Otherwise some members would keep their old data.
  return observeBootstrapNodes({ cluster, links, record, reset: reset || record?.resetting === true });
}

async function execute(
  parts: Omit<BootstrapExecutionOptions, keyof BootstrapObservation>,
  agreed: Plan,
  before: BootstrapObservation,
  operation: AuditedSteps,
  { disconnectClients }: BootstrapRequest,
): Promise<Result> {
  let observed = before;
  const enrol = agreed.find(({ kind }) => kind === 'enrol');
  if (enrol !== undefined) {
    await operation.step(formatStep(enrol), () =>
      parts.context.progress.phase('Enrol', () => before.links.connect(before.record, true)),
    );
    // Query the nodes again, because the plan may depend on the state of the newly enrolled nodes.
    observed = await observeBootstrapNodes(before);
  }
  const steps = requireBootstrapSteps(observed);
  const execution = new BootstrapExecution({ ...parts, ...observed });
  for (const step of steps) {
    if (step.kind === 'preflight') execution.issueEarly(steps);
    await operation.step(formatStep(step), () => execution.execute(step));
  }
  if (observed.situation.lost !== undefined)
    return {
      record: execution.record!,
      findings: execution.warnings,
      unmet: parts.checks.unmet,
      observation: undefined,
      left: [],
      notes: [],
    };
  const { state, nodeAddresses } = observed.cluster;
  const { left, notes } = await removeLeavingMembers(parts.context, operation, disconnectClients);
  const staying = nodeAddresses.filter(({ name }) => !left.includes(name));
  // Reuse the result of the verification unless members were removed afterward.
  const clusterView =
    left.length === 0
      ? execution.clusterView
      : await probeCluster(staying, await readAdminCredentials(state));
  return {
    record: execution.record!,
    findings: execution.warnings,
    unmet: parts.checks.unmet,
    observation: clusterView,
    left,
    notes,
  };
}

/** Formats a step for the audit log, such as `start n0, n1, n2`. */
function formatStep(step: BootstrapStep): string {
  return 'nodes' in step ? `${step.kind} ${formatNodeList(step.nodes)}` : step.kind;
}
