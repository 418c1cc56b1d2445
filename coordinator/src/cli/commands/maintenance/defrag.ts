/** Implements `coordinator defrag [NODE...]`. */

import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { type Warning, warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import { hasNoSpaceAlarm, memberSizes } from '../../../cluster/members/plan/member-states.js';
import { defragChange } from '../../../operations/maintenance/database/defrag.js';
import type { DefragMethod } from '../../../operations/maintenance/database/plan/defrag-rules.js';
import { noSpaceRemedy } from '../../../operations/rolling/plan/disarm-rules.js';
import { sortLeaderLast, withoutNodes } from '../../../operations/rolling/plan/next-member.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { optionalSizeText } from './database-view.js';

export async function defragHandler(
  context: CommandContext,
  flags: CliOptions<'defrag'>,
): Promise<CommandView> {
  const outcome = await runChange(context, defragChange(context, flags), flags);
  const before = withoutNodes(outcome.observed.state, outcome.plan.skipped);
  if (outcome.kind === 'planned')
    return planView(outcome.plan, before.members, outcome.observed.methods, outcome.notes);
  const done = outcome.kind === 'done' ? outcome.result : [];
  const remedy = noSpaceRemedy(
    before.members.map((member) => {
      const afterBytes = done.find(({ node }) => node === member.node)?.afterBytes;
      return afterBytes === undefined ? member : { ...member, fileBytes: afterBytes };
    }),
    outcome.observed.cluster.topology.etcd.quotaBackendBytes,
    done.map(({ node }) => node),
  );
  const view: CommandView = {
    document: { kind: 'Defrag', outcome: 'done', members: done },
    table: renderTable(
      ['NODE', 'BEFORE', 'AFTER', 'TOOK', 'METHOD'],
      done.map(({ node, beforeBytes, afterBytes, ms, method }) => [
        node,
        optionalSizeText(beforeBytes),
        optionalSizeText(afterBytes),
        `${(ms / 1000).toFixed(1)} s`,
        method,
      ]),
    ),
  };
  // During the alarm, the purpose is to accept writes again, and exit code 3 would skip the command that disarms it.
  if (hasNoSpaceAlarm(before))
    return { ...view, notes: [nextStep((remedy ?? refusalAdvice.spaceFreed()).next)] };
  const { skipped } = outcome.plan;
  if (skipped.length === 0 || flags.nodes.length > 0) return view;
  const notes = [nextStep(`${coordinator()} defrag ${skipped.join(' ')}   # once the cluster is healthy`)];
  return withUnmet(
    { ...view, notes },
    skipped.map((node) => `${node} is down, and was not defragmented`),
  );
}

function planView(
  { nodes, warnings }: { readonly nodes: readonly string[]; readonly warnings: readonly Warning[] },
  members: readonly MemberState[],
  methods: ReadonlyMap<string, DefragMethod>,
  notes: readonly string[],
): CommandView {
  const order = sortLeaderLast(members, nodes);
  return {
    document: {
      kind: 'Defrag',
      outcome: 'planned',
      order: order.map(({ node }) => node),
      members: memberSizes(members),
      methods: Object.fromEntries(order.map(({ node }) => [node, methods.get(node)!.kind])),
      warnings: warnings.map(warningText),
    },
    table: renderTable(
      ['NODE', 'DB SIZE', 'IN USE', 'METHOD', 'LEADER'],
      order.map(({ node, fileBytes, usedBytes, isLeader }) => [
        node,
        optionalSizeText(fileBytes),
        optionalSizeText(usedBytes),
        methods.get(node)!.kind,
        isLeader === true ? 'yes (transfers leadership first)' : '',
      ]),
    ),
    notes: [
      'members are defragmented in this order, one at a time',
      ...warnings,
      ...notes,
      nextStep(rerunCommandWithoutDryRun()),
    ],
  };
}
