/** `coordinator member remove NODE`: asks, removes, and says what is so then. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import type { ExitName } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { silentNotes } from '../../cluster/core/ask-agents.js';
import type { Published } from '../../cluster/core/publish-specs.js';
import { clientNotes } from '../../operations/members/clients.js';
import { removeChange } from '../../operations/members/remove-change.js';
import type { RemovalFacts, RemovalOutcome } from '../../operations/members/remove-member.js';
import { runChange } from '../../operations/runner/run-change.js';
import { guardTable } from '../output/healing.js';

export interface MemberChangeFlags {
  readonly dryRun: boolean;
  readonly yes: boolean;
}

export async function memberRemove(
  context: CommandContext,
  node: string,
  flags: MemberChangeFlags,
): Promise<View> {
  const outcome = await runChange(context, removeChange(context, node), {
    ...flags,
    preview: ({ guards }, { clients, staying }) =>
      [guardTable(guards), ...clientNotes(clients, staying)].join('\n'),
  });
  const { clients, staying, facts } = outcome.observed;
  const removal: RemovalOutcome =
    outcome.kind === 'done'
      ? outcome.result
      : {
          kind: outcome.kind === 'nothingToDo' || outcome.steps.length === 0 ? 'refused' : outcome.kind,
          facts,
        };
  const view = removalView(removal);
  return {
    ...view,
    document: { ...view.document!, clients },
    notes: [
      ...(view.exit === 'ok' ? clientNotes(clients, staying) : []),
      ...outcome.notes,
      ...(view.notes ?? []),
    ],
  };
}

/** What is so now, as far as it is known, and the next command. */
export function removalView(outcome: RemovalOutcome): View {
  const { kind, facts } = outcome;
  const { node, memberId, voter, guards } = facts;
  const published = 'published' in outcome ? outcome.published : undefined;
  const nowId = outcome.kind === 'changed' ? outcome.nowId : undefined;
  const heads: Record<RemovalOutcome['kind'], string> = {
    planned: `${named(facts)} would be removed, through ${voter ?? 'nobody: it is not in the list'}`,
    declined: `${named(facts)} stays`,
    refused: `${named(facts)} may not be removed now`,
    removed: memberId === null ? `${node} is not in the member list` : `${named(facts)} is removed`,
    stillThere: `${named(facts)} is still there`,
    changed: `${node} has another member than the one that was asked for: ${nowId}, not ${memberId ?? 'none'}`,
    unknown: `whether ${named(facts)} is removed is not known`,
  };
  return {
    document: {
      kind: 'MemberRemove',
      outcome: kind,
      ...facts,
      ...(nowId === undefined ? {} : { nowId }),
      ...notified(published),
    },
    table: [heads[kind], ...(guards.length === 0 ? [] : [guardTable(guards)])].join('\n'),
    exit: exits[kind],
    notes: notesOf(outcome),
  };
}

const exits: Record<RemovalOutcome['kind'], ExitName> = {
  planned: 'ok',
  declined: 'failed',
  refused: 'refused',
  changed: 'refused',
  removed: 'ok',
  stillThere: 'refused',
  unknown: 'failed',
};

function notesOf(outcome: RemovalOutcome): string[] {
  const { node } = outcome.facts;
  switch (outcome.kind) {
    case 'planned':
    case 'declined':
      return [];
    case 'refused':
      return [`next: ${refusals.removalRefused({ node }).next}`];
    case 'changed':
      return [
        'its own repair gave it that member meanwhile',
        `next: ${refusals.replacedMeanwhile({ node }).next}`,
      ];
    case 'removed':
      return [
        ...notNotified(node, outcome.published),
        `${node} is not wanted in the cluster any more, until: ${coordinator()} member replace ${node}`,
      ];
    case 'stillThere':
      return [
        ...notNotified(node, outcome.published),
        `${node} is marked as removed, and its member is still listed: it is not repaired`,
        `next: ${refusals.notRemoved({ node }).next}`,
      ];
    case 'unknown':
      return [
        ...notNotified(node, outcome.published),
        `${node} is marked as not wanted; its member may be removed, or be removed in a moment, or still be there`,
        `next: ${refusals.removalUnknown({ node }).next}`,
      ];
  }
}

function named({ node, memberId }: RemovalFacts): string {
  return memberId === null ? node : `member ${memberId} of ${node}`;
}

function notified(published: Published | undefined) {
  if (published === undefined) return {};
  return {
    generation: published.record.generation,
    missed: published.missed.map(({ nodeAddress, failure }) => ({
      node: nodeAddress.name,
      why: failure.parts.what,
    })),
  };
}

/** Agents hear of it from each other too; that the removed host is silent is the rule. */
function notNotified(node: string, { missed }: Published): string[] {
  return silentNotes(
    missed.filter(({ nodeAddress }) => nodeAddress.name !== node),
    'was not told',
  );
}
