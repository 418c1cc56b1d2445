/** `coordinator member replace NODE`: asks the node's agent to replace its etcd member and displays the progress. */
import { systemClock } from '@etcd-agent/platform';
import { formatSlowness, type SlownessDiagnosis } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { followRepair, type RepairResult } from '../../../operations/change/members/follow-repair.js';
import type { MemberReplaceResponse } from '../../../operations/change/members/request-replacement.js';
import {
  discardedWrites,
  replaceMemberChange,
} from '../../../operations/change/members/request-replacement.js';
import { formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { safetyCheckTable } from '../../output/healing.js';

export async function memberReplaceHandler(
  context: CommandContext,
  { node, ...flags }: CliOptions<'member replace'>,
): Promise<CommandView> {
  const outcome = await runChange(context, replaceMemberChange(context, node), {
    ...flags,
    preview: (_, { preview, slow }) => [planText(preview), ...warnings(node, preview, slow)].join('\n\n'),
  });
  const { preview, isDesired, status, slow } = outcome.observed;
  if (outcome.kind !== 'done') {
    const removed = isDesired
      ? []
      : [`${node} was removed by an operator; replacing it would add it back to the cluster`];
    const view = plannedView(node, preview, outcome.plan.length > 0, [
      ...removed,
      ...(outcome.kind === 'declined' ? [] : warnings(node, preview, slow)),
      ...outcome.notes,
    ]);
    return outcome.kind === 'declined' ? { ...view, exit: 'failed' } : view;
  }
  // `--yes` skips the preview.
  if (flags.yes) for (const note of warnings(node, preview, slow)) context.terminal.show(note);
  const { response, before } = outcome.result;
  if (response !== 'begun' && !response.accepted) {
    const rejoinNote = `${node} is no longer marked as removed; it will rejoin automatically once the safety checks pass`;
    return plannedView(node, response, true, isDesired ? [] : [rejoinNote]);
  }
  const end = await context.progress.phase(`Replace the member on ${node}`, (report) =>
    followRepair({
      query: status,
      before,
      timeoutMs: flags.timeoutMs,
      note: report.note,
      clock: systemClock,
    }),
  );
  return resultView(node, end);
}

function plannedView(
  node: string,
  plan: MemberReplaceResponse,
  isRefused: boolean,
  notes: readonly string[],
): CommandView {
  const isPaused = plan.guards.some(({ guard, ok }) => guard === 'notPaused' && !ok);
  return {
    document: { kind: 'MemberReplace', outcome: isRefused ? 'refused' : 'planned', node, ...plan },
    table: planText(plan),
    exit: isRefused ? 'refused' : 'ok',
    notes: [
      ...notes,
      ...(isRefused ? [nextStep(refusalAdvice.memberUnhealthy({ node }).next)] : []),
      ...(isPaused ? [`to resume healing now: ${coordinator()} heal resume`] : []),
    ],
  };
}

function warnings(node: string, preview: MemberReplaceResponse, slow: SlownessDiagnosis | null): string[] {
  const loss = discardedWrites(preview);
  return [
    ...(slow === null
      ? []
      : [`${formatSlowness(node, slow)}; replacing the member on the same host will not help`]),
    // The cluster already lacks these writes, and the agent keeps the member's data.
    ...(loss === undefined ? [] : [warning('existing', `${node}: ${loss}`)]),
  ];
}

function planText({ guards, steps }: MemberReplaceResponse): string {
  return `${safetyCheckTable(guards)}\n\n${formatNumberedSteps(steps)}`.trimEnd();
}

function resultView(node: string, end: RepairResult): CommandView {
  if (end.kind === 'healthy') {
    const { oldMemberId, newMemberId } = end;
    return {
      document: { kind: 'MemberReplace', outcome: 'healthy', node, oldMemberId, newMemberId },
      table: `${node} is healthy: member ${oldMemberId} -> ${newMemberId}`,
      notes: [nextStep(`${coordinator()} status`)],
    };
  }
  throw new Failure({
    exit: 'failed',
    what:
      end.kind === 'failed'
        ? `the repair of ${node} did not complete`
        : `timed out waiting for the repair of ${node}; it continues in the background`,
    cause: end.why,
    next: `${coordinator()} explain ${node}; ${coordinator()} events --node ${node}`,
  });
}
