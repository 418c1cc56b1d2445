/** Formats the plan and result of `apply`. */

import { failureTolerance } from '@etcd-agent/etcd';
import { applyCommand, withPackageOption } from '../../../base/advice/apply-commands.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { exitCodeForResponses, failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import { isRestartPending, pendingRestartText } from '../../../cluster/specs/plan/pending-restart.js';
import type { ApplyObservation, ApplyResult } from '../../../operations/change/apply/apply-change.js';
import type {
  ApplyPlan,
  ApplyRequest,
  LiveApplyPlan,
} from '../../../operations/change/apply/plan/apply-facts.js';
import { describeApplySteps } from '../../../operations/change/apply/plan/plan-apply.js';
import { formatNumberedSteps } from '../../../operations/runner/run-change.js';
import { changesMembers, isInstallSourceChange } from '../../../store/topology/changes/change-rules.js';
import {
  addedNodes,
  formatDifference,
  type TopologyDifference,
} from '../../../store/topology/changes/differences.js';
import type { ParsedTopology } from '../../../store/topology/read.js';

export function applyPlanView(
  plan: ApplyPlan,
  observed: ApplyObservation,
  request: ApplyRequest,
  { notes, exitCode }: { readonly notes: readonly string[]; readonly exitCode: boolean },
): CommandView {
  const { changes } = plan;
  const restarts = plan.kind === 'live' ? plan.waiting : [];
  const steps = describeApplySteps(plan, request);
  const { authentication } = observed;
  const outdated =
    plan.kind === 'live'
      ? [...(plan.reconfigured ?? []), ...(plan.uploaders ?? []), ...(plan.notifiers ?? [])]
      : [];
  return {
    document: { kind: 'Apply', outcome: 'planned', changes, restarts, steps },
    table: [changeLines(changes), ...(steps.length > 1 ? steps : [])].join('\n'),
    exit:
      exitCode && (changes.length + restarts.length + outdated.length > 0 || authentication)
        ? 'pending'
        : 'ok',
    notes: [
      ...planNotes(plan, observed),
      ...(authentication?.kind === 'skipped' ? [warning('existing', authentication.why)] : []),
      ...impactOf(plan, observed),
      ...notes,
    ],
  };
}

/** Formats the plan shown above the confirmation prompt. */
export function applyPreview(plan: ApplyPlan, observed: ApplyObservation, request: ApplyRequest): string {
  return [
    changeLines(plan.changes),
    formatNumberedSteps(describeApplySteps(plan, request)),
    ...observed.clientNotes,
    ...impactOf(plan, observed),
  ].join('\n');
}

function impactOf(plan: ApplyPlan, { live, record }: ApplyObservation): string[] {
  if (plan.kind !== 'live') return [];
  const reasons = plan.waiting.flatMap((node) => {
    const pending = live?.agents.get(node)?.pending;
    if (pending !== undefined && isRestartPending(pending))
      return [`${node} has a pending restart: ${pendingRestartText(pending)}`];
    return record?.rollout?.some((each) => each.node === node)
      ? [`${node} has configuration from an unfinished apply`]
      : [];
  });
  return [...reasons, ...quorumNotes(plan.voters, plan.restarts)];
}

function planNotes(plan: ApplyPlan, { reading, clientNotes }: ApplyObservation): string[] {
  return [
    ...topologyWarnings(reading),
    ...clientNotes,
    ...(plan.kind === 'live' && plan.leaving.length > 0
      ? [`${plan.leaving.join(', ')} will be removed after the new nodes have joined`]
      : []),
    ...pkiNotes(plan),
  ];
}

export function topologyWarnings({ warnings }: ParsedTopology): Warning[] {
  return warnings.map(({ where, path, message }) => warning('requested', `${where}: ${path} ${message}`));
}

/** Returns the commands that put changed `pki` settings into effect. */
export function pkiNotes(plan: ApplyPlan): string[] {
  const isOtherCa = plan.changes.some(({ path }) => /^pki\.(etcdCa|peerCa|own)\b/.test(path));
  return [
    ...(plan.kind === 'live' && plan.changes.some(({ path }) => path.startsWith('pki.defaultHosts'))
      ? [`to update the names in the server certificates: ${coordinator()} certs renew`]
      : []),
    ...(plan.kind === 'live' && isOtherCa
      ? [
          `to start signing with the CA in the topology: ${coordinator()} certs rotate-ca`,
          `if members already trust the new CA's root certificate: ${coordinator()} certs renew`,
        ]
      : []),
  ];
}

/** Describes how the changes affect fault tolerance. */
export function quorumNotes(
  voters: { readonly before: number; readonly after: number },
  restarts: readonly string[],
): string[] {
  const { before, after } = voters;
  return [
    ...(restarts.length === 0 || before < 3
      ? []
      : [`additional member failures tolerated during each restart: ${failureTolerance(before) - 1}`]),
    ...(before === after
      ? []
      : [`members: ${before} -> ${after}; member failures tolerated afterwards: ${failureTolerance(after)}`]),
  ];
}

export function storedTopologyView(
  plan: ApplyPlan,
  observed: ApplyObservation,
  nextSteps?: readonly OutputNote[],
): CommandView {
  const { changes } = plan;
  const { record } = observed;
  const next =
    record !== undefined && changesMembers(changes)
      ? `${coordinator()} bootstrap --reset   # discards the members of the unfinished bootstrap`
      : `${coordinator()} bootstrap   # sends the topology to the agents`;
  return {
    document: { kind: 'Apply', outcome: 'kept', changes },
    table: changes.length === 0 ? 'the topology is unchanged' : changeLines(changes),
    notes: [...planNotes(plan, observed), ...(nextSteps ?? [nextStep(next)])],
  };
}

export function applyResultView(
  plan: ApplyPlan & LiveApplyPlan,
  observed: ApplyObservation,
  published: ApplyResult,
  file: string,
): CommandView {
  const { changes, restarts: restarted } = plan;
  const waiting = plan.waiting.filter((node) => !restarted.includes(node));
  const { updated, missed, record, unmet = [] } = published;
  const view: CommandView = {
    document: {
      kind: 'Apply',
      outcome: 'sent',
      changes,
      generation: record.generation,
      told: updated,
      missed: missed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
      restarted,
      waiting,
    },
    table: [
      changeLines(changes),
      `generation ${record.generation}: ${updated.join(', ') || 'no agents updated'}`,
      ...(restarted.length === 0 ? [] : [`restarted: ${restarted.join(', ')}`]),
    ].join('\n'),
    exit: exitCodeForResponses({ responded: updated, unreachable: missed }),
    notes: [
      ...planNotes(plan, observed),
      ...failedAgentNotes(missed, 'still uses the previous settings'),
      ...(changes.some(isInstallSourceChange)
        ? [nextStep(`${coordinator()} upgrade   # switches members to the version in etcd.install`)]
        : []),
      ...addedNodes(changes).map((node) => nextStep(nodeAddedAdvice({ node }))),
      ...plan.rebuilt.map(({ name: node }) =>
        nextStep(
          record.replaces.some((each) => each.node === node)
            ? nodeAddedAdvice({ node })
            : refusalAdvice.hostReinstalled({ node }).next,
        ),
      ),
      ...(missed.length === 0
        ? []
        : [`then: ${applyCommand(file, '--no-converge')}   # updates the remaining agents`]),
      ...(waiting.length === 0
        ? []
        : [
            `${waiting.join(', ')} still ${waiting.length === 1 ? 'runs' : 'run'} with the previous configuration`,
            nextStep(`${coordinator()} restart --pending`),
          ]),
    ],
  };
  return withUnmet(view, unmet);
}

function changeLines(changes: readonly TopologyDifference[]): string {
  return changes.length === 0 ? 'the topology is unchanged' : changes.map(formatDifference).join('\n');
}

function nodeAddedAdvice({ node }: { readonly node: string }): string {
  return `${withPackageOption(`${coordinator()} install ${node}`)}, then ${coordinator()} bootstrap to add it to the cluster`;
}
