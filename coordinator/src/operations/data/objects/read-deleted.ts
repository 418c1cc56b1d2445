/** Reads the objects of a Kubernetes deletion from a host's history, for `data restore --objects`. */

import { decodeLatin1, formatKey, kubernetes, ProtobufMessage, readSegmentFile } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { historyLimits } from '@etcd-agent/protocol';
import { dataRestoreCommand } from '../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { noArchiveFailure } from '../../backup/history/failures.js';
import {
  queryRecoverableRanges,
  selectRecoverableRanges,
  tryHostsInOrder,
} from '../../backup/history/replay-on-hosts.js';
import { currentHistoryId, withHistoryAgents } from '../../backup/history/resolve-recovery-target.js';
import { withTemporarySnapshot } from '../../backup/snapshots/sources/snapshot-source.js';
import { type HistoryHost, rankHosts } from '../history/choose-host.js';
import { formatRevisionRange, type RevisionRange } from '../keys/restore-request.js';
import {
  escapedKey,
  formatRoots,
  listDeletionsAdvice,
  type UndoOptions,
  undoObjectsCommand,
} from './find-deletion.js';
import { createLiveObjectReader } from './live-reader.js';
import type { ObjectRestoreRequest, ObjectSelection } from './read-objects.js';
import {
  type ChosenDeletion,
  chooseLatestDeletion,
  type DeletedMember,
  selectMembers,
} from './select-named.js';

type DeletedRequest = UndoOptions & Pick<ObjectRestoreRequest, 'cluster' | 'keyClient' | 'spool'>;

interface HistorySource {
  readonly history: string;
  readonly hosts: readonly HistoryHost[];
}

export async function readDeletedObjects(
  context: CommandContext,
  request: DeletedRequest,
): Promise<ObjectSelection & { readonly deleted: RevisionRange }> {
  const { root } = request;
  const { members, deleted, only, warnings } = await withHistoryAgents(
    request.cluster,
    async (connections) => {
      const source = await findSource(connections, request);
      const chosen = await chooseDeletion(context, source, request);
      return { ...chosen, members: await readFromHosts(context, source, request, chosen.deleted) };
    },
  );
  if (members.length === 0)
    throw new Failure({
      exit: 'failed',
      what: `no deletion of a Kubernetes object began at revision ${formatRevisionRange(deleted)}`,
      next: listDeletionsAdvice(root),
    });
  const resolved = { ...request, deleted, only };
  const selected = selectMembers(members, resolved);
  const roots = [...Map.groupBy(members, (member) => member.root)].map(([name, family]) => ({
    name,
    objects: family.filter((member) => selected.has(member)).length,
  }));
  const name = formatRoots(roots.filter(({ objects }) => objects > 0).map((each) => each.name));
  const objects = members.filter((member) => selected.has(member)).map(({ object }) => object);
  const sourceRevision = String(Number(deleted.revision) - 1);
  return {
    ...resolved,
    target: { root, kind: 'objects', name },
    roots,
    command: undoObjectsCommand(resolved),
    objects: objects.filter(({ bytes }) => bytes > 0),
    unavailable: objects.filter(({ bytes }) => bytes === 0).map(({ key }) => escapedKey(key)),
    selectionWarnings: [
      ...warnings,
      ...omissionWarnings(members, selected),
      ...(await terminationWarnings(request, objects, deleted)),
    ],
    source: { revision: sourceRevision },
    sourceRevision,
    deletion: undefined,
    isFromOtherCluster: false,
  };
}

function omissionWarnings(
  members: readonly DeletedMember[],
  selected: ReadonlySet<DeletedMember>,
): Warning[] {
  const names = members
    .filter((member) => !selected.has(member) && !member.isUnrelated)
    .filter(({ object }) => object.relation === 'root' && object.content === undefined)
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    warning(
      'unknown',
      `${formatRoots([...new Set(names)])}: not selected, and the owner is unreadable; such a dependent needs its own --only`,
    ),
  ];
}

async function terminationWarnings(
  { keyClient, root }: DeletedRequest,
  objects: readonly kubernetes.SourceObject[],
  deleted: RevisionRange,
): Promise<Warning[]> {
  const range = { first: Number(deleted.revision), last: Number(deleted.lastRevision) };
  const updated = await kubernetes.findOpaqueUpdates(createLiveObjectReader(keyClient), root, objects, range);
  return updated.map((object) => {
    const name = kubernetes.objectName(object, kubernetes.formatObjectKind(object));
    const until = Math.min(range.first, Number(object.modRevision)) - 1;
    return warning(
      'unknown',
      `${name} is unreadable and changed at the same time, so it may be terminating; if kubectl shows a deletionTimestamp: ${dataRestoreCommand(escapedKey(object.key), true)} --until ${until} --overwrite`,
    );
  });
}

async function findSource(
  connections: AgentConnections,
  { cluster, from }: DeletedRequest,
): Promise<HistorySource> {
  const current = await currentHistoryId(cluster);
  const { ranges, problems } = await queryRecoverableRanges(connections);
  const history =
    from === undefined
      ? current
      : (await selectRecoverableRanges(cluster, ranges, current, from))[0]?.history;
  if (history === undefined)
    throw noArchiveFailure(
      cluster,
      `no reachable agent has an archived log that continues ${from}`,
      problems,
    );
  const archives = ranges.filter((range) => range.history === history);
  return { history, hosts: await rankHosts(connections.links, archives, history !== current) };
}

async function chooseDeletion(
  context: CommandContext,
  { history, hosts }: HistorySource,
  options: UndoOptions,
): Promise<ChosenDeletion> {
  const { root, deleted, only } = options;
  if (deleted !== undefined) return { deleted, only, warnings: [] };
  const params = { history, registry: root, names: only.map(kubernetes.normalizeObjectName) };
  const search = await tryHostsInOrder(context, hosts, ({ link }) =>
    context.progress.phase(`Find the latest deletion on ${link.nodeAddress.name}`, () =>
      link.call('history.findDeleted', params, historyLimits.replayMsMax),
    ),
  );
  return chooseLatestDeletion(options, search);
}

function readFromHosts(
  context: CommandContext,
  { history, hosts }: HistorySource,
  request: DeletedRequest,
  deleted: RevisionRange,
): Promise<DeletedMember[]> {
  const params = {
    history,
    registry: request.root,
    first: Number(deleted.revision),
    last: Number(deleted.lastRevision),
  };
  return tryHostsInOrder(context, hosts, async ({ link, warnings }) => {
    const node = link.nodeAddress.name;
    const found = await context.progress.phase(`Find the deleted objects on ${node}`, () =>
      link.call('history.deletedObjects', params, historyLimits.replayMsMax),
    );
    const members = await withTemporarySnapshot(
      context,
      'the deleted objects',
      { link, snapshot: found.file },
      (path) => readMembers(path, request),
    );
    const precedesHistory =
      (found.historyAfter ?? 0) >= params.first ||
      (members.length > 0 && members.every(({ object }) => object.bytes === 0));
    if (precedesHistory)
      throw new Failure({
        exit: 'failed',
        what: `the deletion began before the history on ${node}, which starts after revision ${found.historyAfter}`,
      });
    for (const text of warnings) context.terminal.show(warning('existing', text));
    return members;
  });
}

/** `history.deletedObjects` describes the file. */
function readMembers(file: string, { root, spool }: DeletedRequest): Promise<DeletedMember[]> {
  return withFileReader(file, async (readAt) => {
    const members: DeletedMember[] = [];
    for await (const { entries } of readSegmentFile(readAt, file, ''))
      for (const { data } of entries) {
        const fields = new ProtobufMessage(data);
        const path = kubernetes.parseObjectPath(decodeLatin1(fields.bytes(1)), root);
        if (path === undefined)
          throw new Failure({
            exit: 'failed',
            what: `${formatKey(fields.bytes(1))} is not the key of an object`,
          });
        const value = fields.bytes(2);
        const object = Object.assign(kubernetes.readObject(path, value), {
          relation: fields.flag(4) ? 'root' : 'dependent',
          hasLease: fields.flag(5),
          offset: spool.store(value),
        } as const);
        members.push({
          root: fields.text(3),
          // Without a value, only the agent knows the kind.
          name: fields.flag(4)
            ? fields.text(3)
            : kubernetes.objectName(path, kubernetes.formatObjectKind(object)),
          isUnrelated: fields.flag(6),
          object,
        });
      }
    return members;
  });
}
