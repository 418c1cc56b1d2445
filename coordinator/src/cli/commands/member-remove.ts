/** `coordinator member remove NODE`: asks, removes, and says what is so then. */
import { systemClock } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import type { ExitName } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { silentNotes, withAgents } from '../../cluster/core/ask-agents.js';
import { finishedRecord, wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { viewCluster } from '../../cluster/core/probe-members.js';
import type { Published } from '../../cluster/core/publish-specs.js';
import { clientNotes, clientsOf, type MemberClient } from '../../operations/members/clients.js';
import {
  type RemovalFacts,
  type RemovalOutcome,
  removeMember,
} from '../../operations/members/remove-member.js';
import { waitForVoter } from '../../operations/members/wait-for-voter.js';
import { auditFailure } from '../../store/audit/audit.js';
import { beginOperation, type Operation } from '../../store/audit/operation.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { StateLock } from '../../store/state/state-dir.js';
import { guardTable } from '../output/healing.js';
import { ask } from './ask.js';

export interface MemberChangeFlags {
  readonly dryRun: boolean;
  readonly yes: boolean;
}

export async function memberRemove(
  { stateDir, progress }: CommandContext,
  node: string,
  { dryRun, yes }: MemberChangeFlags,
): Promise<View> {
  const cluster = await openCluster(stateDir);
  nodeAddressOf(cluster, node, 'member remove');
  const lock = dryRun ? undefined : await cluster.state.lock('coordinator member remove');
  try {
    const record = await finishedRecord(cluster);
    const credentials = await readAdminCredentials(cluster.state);
    const look = () =>
      progress.phase('Look at the members', ({ note }) =>
        waitForVoter({
          observe: () => viewCluster(cluster.nodeAddresses, credentials),
          nodeAddresses: cluster.nodeAddresses,
          except: node,
          note,
          clock: systemClock,
        }),
      );
    const staying = wantedNodes(cluster.nodeAddresses, record).filter(({ name }) => name !== node);
    let clients: readonly MemberClient[] = [];
    let operation: Operation | undefined;
    const confirm = async (facts: RemovalFacts) => {
      if (!yes && !(await confirmed(cluster, facts, clientNotes(clients, staying), lock))) return false;
      operation = await begin(cluster, facts);
      return true;
    };
    const outcome = await withAgents(cluster, cluster.nodeAddresses, async (reached) => {
      const leaving = reached.links.filter(({ nodeAddress }) => nodeAddress.name === node);
      clients = await clientsOf(leaving, cluster.nodeAddresses);
      return removeMember({ cluster, node, record, observe: look, dryRun, confirm }, reached);
    }).catch(async (error: unknown) => {
      if (operation !== undefined) await operation.fail(error);
      else if (!dryRun) await auditFailure(cluster.state, { action: 'member remove', node }, error);
      throw error;
    });
    if (!dryRun) await finish(operation ?? (await begin(cluster, outcome.facts)), outcome);
    const view = removalView(outcome);
    const tells = outcome.kind === 'planned' || outcome.kind === 'removed';
    return {
      ...view,
      document: { ...view.document!, clients },
      notes: [...(tells ? clientNotes(clients, staying) : []), ...(view.notes ?? [])],
    };
  } finally {
    await lock?.release();
  }
}

function confirmed(
  { topology }: Cluster,
  { node, memberId, guards }: RemovalFacts,
  notes: readonly string[],
  lock: StateLock | undefined,
): Promise<boolean> {
  process.stderr.write(`${[guardTable(guards), ...notes].join('\n')}\n`);
  const question = `Remove ${node} (member ${memberId ?? 'gone already'}) from ${topology.name}?`;
  return ask(question, lock);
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
      return ['nothing was changed'];
    case 'refused':
      return ['nothing was changed', `next: ${refusals.removalRefused({ node }).next}`];
    case 'changed':
      return [
        'nothing was changed: its own repair gave it that member meanwhile',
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

function begin({ state }: Cluster, { node, ...before }: RemovalFacts): Promise<Operation> {
  return beginOperation(state, {
    action: 'member remove',
    nodes: [node],
    before,
    resume: `${coordinator()} member remove ${node}`,
  });
}

function finish(operation: Operation, { kind, facts: { node: _, ...after } }: RemovalOutcome): Promise<void> {
  const outcome = kind === 'removed' ? 'ok' : kind === 'unknown' ? 'failed' : 'refused';
  return operation.finish(outcome, { ...after, outcome: kind });
}
