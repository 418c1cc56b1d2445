/** `coordinator member remove NODE`: removes a member after confirmation and reports the outcome. */

import { suggestedInstallCommand } from '../../../base/advice/apply-commands.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { ExitCodeName } from '../../../base/failure.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import type { PublishSpecsResult } from '../../../cluster/specs/publish-specs.js';
import {
  describeRemovalRestart,
  type RemovalRevocation,
  removeMemberChange,
} from '../../../operations/change/members/remove-change.js';
import type {
  MemberRemovalFacts,
  MemberRemovalOutcome,
} from '../../../operations/change/members/remove-member.js';
import { closeRevokedConnections } from '../../../operations/change/restart/close-connections.js';
import { connectedClientNotes } from '../../../operations/rolling/connected-clients.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { safetyCheckTable } from '../../output/healing.js';
import { withRevocationRestart } from '../security/revocation-restart.js';

export async function memberRemoveHandler(
  context: CommandContext,
  { node, ...flags }: CliOptions<'member remove'>,
): Promise<CommandView> {
  const outcome = await runChange(context, removeMemberChange(context, node, flags.disconnectClients), {
    ...flags,
    preview: ({ guards }, observed) =>
      [
        safetyCheckTable(guards),
        ...describeRemovalRestart(observed).map((step) => `then ${step}`),
        ...connectedClientNotes(observed.clients, observed.staying),
      ].join('\n'),
  });
  const { clients, staying, facts } = outcome.observed;
  const removal: MemberRemovalOutcome =
    outcome.kind === 'done'
      ? outcome.result
      : {
          kind: outcome.kind === 'nothingToDo' || outcome.steps.length === 0 ? 'refused' : outcome.kind,
          facts,
        };
  const view = memberRemovalView(removal);
  const shown = {
    ...view,
    document: { ...view.document!, clients },
    notes: [
      ...(view.exit === 'ok' ? connectedClientNotes(clients, staying) : []),
      ...outcome.notes,
      ...(view.notes ?? []),
    ],
  };
  const revocation = outcome.kind === 'done' ? outcome.result.revocation : undefined;
  if (revocation === undefined) return shown;
  const revoked = withRevocation(shown, node, revocation);
  if (describeRemovalRestart(outcome.observed).length === 0) return revoked;
  const consent = { yes: true, disconnectClients: flags.disconnectClients };
  return withRevocationRestart(revoked, await closeRevokedConnections(context, consent));
}

function withRevocation(
  view: CommandView,
  node: string,
  { missed, unmet, warnings }: RemovalRevocation,
): CommandView {
  const retry = `to send the revocation again: ${coordinator()} certs renew --due`;
  const notes = [
    ...warnings,
    ...failedAgentNotes(missed, `still accepts the certificates of ${node}`),
    ...(missed.length === 0 ? [] : [retry]),
    ...(view.notes ?? []),
  ];
  return withUnmet({ ...view, notes, exit: missed.length === 0 ? 'ok' : 'degraded' }, unmet);
}

export function memberRemovalView(outcome: MemberRemovalOutcome): CommandView {
  const { kind, facts } = outcome;
  const { node, memberId, voter, guards } = facts;
  const published = 'published' in outcome ? outcome.published : undefined;
  const nowId = outcome.kind === 'changed' ? outcome.nowId : undefined;
  const heads: Record<MemberRemovalOutcome['kind'], string> = {
    planned: `${named(facts)} would be removed ${voter ? `by a request to ${voter}` : '(already absent from the member list)'}`,
    declined: `${named(facts)} was not removed`,
    refused: `${named(facts)} cannot be removed now`,
    removed: memberId === null ? `${node} is not in the member list` : `${named(facts)} was removed`,
    stillThere: `${named(facts)} is still in the member list`,
    changed: `the member ID of ${node} has changed: found ${nowId}, expected ${memberId ?? 'none'}`,
    unknown: `cannot determine whether ${named(facts)} was removed`,
  };
  return {
    document: {
      kind: 'MemberRemove',
      outcome: kind,
      ...facts,
      ...(nowId === undefined ? {} : { nowId }),
      ...notified(published),
    },
    table: [heads[kind], ...(guards.length === 0 ? [] : [safetyCheckTable(guards)])].join('\n'),
    exit: exits[kind],
    notes: notesOf(outcome),
  };
}

const exits: Record<MemberRemovalOutcome['kind'], ExitCodeName> = {
  planned: 'ok',
  declined: 'failed',
  refused: 'refused',
  changed: 'refused',
  removed: 'ok',
  stillThere: 'refused',
  unknown: 'failed',
};

function notesOf(outcome: MemberRemovalOutcome): OutputNote[] {
  const { node } = outcome.facts;
  switch (outcome.kind) {
    case 'planned':
    case 'declined':
      return [];
    case 'refused':
      return [nextStep(`${coordinator()} status; ${coordinator()} explain ${node}`)];
    case 'changed':
      return [
        'an automatic repair replaced the member in the meantime',
        nextStep(`${coordinator()} status; to remove ${node} anyway: ${coordinator()} member remove ${node}`),
      ];
    case 'removed':
      return [
        ...notNotified(node, outcome.published),
        `${node} will stay out of the cluster until you run: ${coordinator()} member replace ${node}`,
        `if its host is lost, set up a new one, and run instead: ${suggestedInstallCommand()}`,
      ];
    case 'stillThere':
      return [
        ...notNotified(node, outcome.published),
        `${node} is still in the member list, but is marked as removed and will not be repaired`,
        nextStep(
          `to retry: ${coordinator()} member remove ${node}; to cancel the removal: ${coordinator()} member replace ${node}`,
        ),
      ];
    case 'unknown':
      return [
        ...notNotified(node, outcome.published),
        `${node} is marked as removed, but the removal from etcd may have succeeded, failed or still be pending`,
        nextStep(
          `${coordinator()} member list; if the member is still listed: ${coordinator()} member remove ${node}`,
        ),
      ];
  }
}

function named({ node, memberId }: MemberRemovalFacts): string {
  return memberId === null ? node : `member ${memberId} of ${node}`;
}

function notified(published: PublishSpecsResult | undefined) {
  if (published === undefined) return {};
  return {
    generation: published.record.generation,
    missed: published.missed.map(({ nodeAddress, failure }) => ({
      node: nodeAddress.name,
      why: failure.parts.what,
    })),
  };
}

/**
 * Returns a note for each agent that was not notified of the removal. These agents get the update from their peers.
 * Skips the removed node, which is usually unreachable anyway.
 */
function notNotified(node: string, { missed }: PublishSpecsResult): OutputNote[] {
  return failedAgentNotes(
    missed.filter(({ nodeAddress }) => nodeAddress.name !== node),
    'was not notified',
  );
}
