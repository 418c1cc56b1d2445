/**
 * Whether a restore can be taken back: what it has moved aside must be there, on enough nodes for a quorum, and be more than what
 * a repair had begun there. Pure.
 */
import { comparePositions, quorum, type RaftPosition } from '@etcd-agent/etcd';
import { refusals as advice } from '../../../base/advice/refusals.js';
import type { Refusal } from './plan-restore.js';

/** A node as it was found before a restore is taken back. `why` it is silent names it, too. */
export type UndoNode = { readonly name: string } & (
  | { readonly kind: 'silent'; readonly why: string }
  | {
      readonly kind: 'linked';
      /** Cluster of what the restore has moved aside here; null: nothing that has a WAL. */
      readonly quarantined: string | null;
      /** Where the log of that ends; undefined: its agent cannot make a snapshot of it. */
      readonly log?: RaftPosition | undefined;
      /** Cluster of what is in its data dir now; null: none that can be read. */
      readonly data: string | null;
      /** A repair of its former member had not ended: it has data, and perhaps no vote. */
      readonly repairing: boolean;
      readonly fileSystem: 'same' | 'other' | 'neverSeen';
      /** The revision that its etcd tells now; undefined: it does not answer. */
      readonly revision: string | undefined;
    }
);

export interface UndoFacts {
  readonly nodes: readonly UndoNode[];
  readonly without: readonly string[];
  readonly former: {
    readonly clusterId: string;
    readonly members: readonly string[];
    readonly unwanted: readonly string[];
  };
  /** The restore itself, or its undoing, has not ended. */
  readonly unfinished: boolean;
  /** Data is being put back already. */
  readonly begun: boolean;
  /** The etcd that is installed can raise the revision of a snapshot. */
  readonly canBump: boolean;
  /** The etcd version before the restore, if the restore changed it. The installed etcd cannot open the old data then. */
  readonly switchesTo?: string | undefined;
  /** Peer URLs have changed, so the member list in the old data is unusable. */
  readonly moved?: boolean;
}

export type UndoPlan =
  | { readonly kind: 'refuse'; readonly refusals: readonly Refusal[] }
  | {
      readonly kind: 'undo';
      /** Those that take part, and those of them that have data of the former cluster. */
      readonly nodes: readonly string[];
      readonly dataNodes: readonly string[];
      /**
       * The node whose former data is restored everywhere with its revision raised; undefined: each node's own is put back as it was,
       * since clients have seen nothing of the restore, or etcd cannot raise it.
       */
      readonly source: string | undefined;
      /** Clients see revisions again that they have seen: what watches keys has to be stopped before. */
      readonly goesBack: boolean;
      readonly losses: readonly string[];
      readonly steps: readonly string[];
    };

export function planUndo(facts: UndoFacts): UndoPlan {
  const { nodes, without, former } = facts;
  const wanted = nodes.filter(({ name }) => !without.includes(name) && !former.unwanted.includes(name));
  const refusals: Refusal[] = wanted.flatMap((node) => {
    if (node.kind === 'silent')
      return [
        {
          what: node.why,
          ...advice.nodeSilent({ node: node.name, leaveOut: '--without' }),
        },
      ];
    return node.fileSystem === 'other'
      ? [
          {
            what: `${node.name}: another file system than before is under its data dir: it may be an unmounted volume`,
            ...advice.otherFileSystem({ node: node.name }),
          },
        ]
      : [];
  });
  const dataNodes = wanted.filter(
    (node) => node.kind === 'linked' && [node.quarantined, node.data].includes(former.clusterId),
  );
  const members = former.members.filter((name) => !former.unwanted.includes(name));
  const needed = quorum(members.length);
  const half = dataNodes.filter((node) => node.kind === 'linked' && node.repairing).map(({ name }) => name);
  const voting = dataNodes.length - half.length;
  if (refusals.length === 0 && voting < needed)
    refusals.push({
      what: `data of the former cluster ${former.clusterId} is on ${voting} of its ${members.length} nodes${half.length === 0 ? '' : ` (${half.join(', ')} was being repaired, and may have no vote)`}, and ${needed} are needed for a quorum`,
      ...advice.formerDataGone(),
    });
  if (refusals.length > 0) return { kind: 'refuse', refusals };
  const names = wanted.map(({ name }) => name);
  const bearing = dataNodes.map(({ name }) => name);
  const served = hasServed(wanted, facts);
  const rebuilds = facts.moved === true || (served && !facts.begun && facts.canBump);
  const source = rebuilds && facts.switchesTo === undefined ? furthest(dataNodes, needed) : undefined;
  if (facts.moved === true && source === undefined) {
    const what = 'the old data lists the members at their previous addresses, and cannot be rebuilt';
    return { kind: 'refuse', refusals: [{ what, ...advice.undoAfterMove() }] };
  }
  return {
    kind: 'undo',
    nodes: names,
    dataNodes: bearing,
    source,
    goesBack: served && (source === undefined || !facts.canBump),
    losses: wanted.flatMap((node) =>
      node.kind === 'linked' && node.revision !== undefined && node.data !== former.clusterId
        ? [
            `${node.name} is at revision ${node.revision} of the restored cluster: what was written since the restore is moved aside`,
          ]
        : [],
    ),
    steps: source === undefined ? stepsBack(names, bearing, facts) : stepsAnew(names, source, facts),
  };
}

/** Whether a client may have seen the restored cluster: it starts when its data is on every node. */
function hasServed(wanted: readonly UndoNode[], { unfinished, former }: UndoFacts): boolean {
  return (
    !unfinished ||
    wanted.every((node) => node.kind === 'linked' && node.data !== null && node.data !== former.clusterId)
  );
}

/** Of a majority the log that goes furthest holds all that was ever acknowledged. */
function furthest(dataNodes: readonly UndoNode[], needed: number): string | undefined {
  const logs = dataNodes.flatMap((node) =>
    node.kind === 'linked' && !node.repairing && node.log !== undefined
      ? [{ name: node.name, log: node.log }]
      : [],
  );
  if (logs.length < needed) return undefined;
  return logs.reduce((a, b) => (comparePositions(b.log, a.log) > 0 ? b : a)).name;
}

function stepsAnew(names: readonly string[], source: string, { canBump }: UndoFacts): string[] {
  return [
    `make a snapshot of the data that ${source} had before the restore, and try it on ${names.join(', ')}`,
    `pause every agent; stop etcd on ${names.join(', ')} and move the restored data aside`,
    `restore that snapshot on each, as a cluster with new ids${canBump ? ', its revision raised above all that clients have seen' : ''}`,
    'start all, write through each and compare their keys',
  ];
}

function stepsBack(
  names: readonly string[],
  bearing: readonly string[],
  { unfinished, switchesTo }: UndoFacts,
): string[] {
  return [
    `pause every agent: nothing is started or repaired on ${names.join(', ')} but by this`,
    unfinished
      ? `stop etcd; move what the unfinished restore has put there aside; put the former data back on ${bearing.join(', ')}`
      : `stop etcd and move the restored data aside; put the former data back on ${bearing.join(', ')}`,
    ...(switchesTo === undefined ? [] : [`switch back to etcd ${switchesTo}`]),
    `start etcd on ${bearing.join(', ')} and write through each`,
    ...(names.length === bearing.length
      ? []
      : [
          `${names.filter((name) => !bearing.includes(name)).join(', ')} rejoin by themselves: they have none of the former data`,
        ]),
  ];
}
