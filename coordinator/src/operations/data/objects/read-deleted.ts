/** Reads the objects of a Kubernetes deletion from a host's history, for `data restore --objects`. */

import { decodeLatin1, formatKey, kubernetes, ProtobufMessage, readSegmentFile } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { historyLimits, ignoreUnknownMethod } from '@etcd-agent/protocol';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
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
import { rankHosts } from '../history/choose-host.js';
import { formatRevisionRange, type RevisionRange } from '../keys/restore-request.js';
import { escapedKey, formatRoots, restoreObjectsCommand } from './find-deletion.js';
import type { ObjectRestoreRequest, ObjectSelection } from './read-objects.js';

interface DeletedRequest extends Pick<ObjectRestoreRequest, 'cluster' | 'keyClient' | 'spool'> {
  /** The API server's prefix. */
  readonly root: string;
  readonly deleted: RevisionRange;
  /** A snapshot that selects a history from before a restore. */
  readonly from: string | undefined;
  readonly only: readonly string[];
}

interface Member {
  readonly root: string;
  readonly name: string;
  readonly object: kubernetes.SourceObject;
}

export async function readDeletedObjects(
  context: CommandContext,
  request: DeletedRequest,
): Promise<ObjectSelection> {
  const { root, deleted, from, only } = request;
  const members = await withHistoryAgents(request.cluster, (connections) =>
    readFromHosts(context, connections, request),
  );
  if (members.length === 0)
    throw new Failure({
      exit: 'failed',
      what: `no deletion of a Kubernetes object began at revision ${formatRevisionRange(deleted)}`,
      next: `${coordinator()} data log ${shellQuote(escapedKey(root))}   # prints the undo of each deletion`,
    });
  const selected = new Set(only.length === 0 ? members : only.flatMap((name) => membersNamed(members, name)));
  const roots = [...kubernetes.indexBy(members, (member) => [member.root])].map(([name, family]) => ({
    name,
    objects: family.filter((member) => selected.has(member)).length,
  }));
  const name = formatRoots(roots.filter(({ objects }) => objects > 0).map((each) => each.name));
  const target = { root, kind: 'objects', name } as const;
  const objects = [...selected].map(({ object }) => object);
  const sourceRevision = String(Number(deleted.revision) - 1);
  const options = [
    ...(from === undefined ? [] : ['--from', from]),
    ...['--deleted', formatRevisionRange(deleted)],
    ...only.flatMap((each) => ['--only', each]),
  ];
  return {
    ...request,
    target,
    roots,
    command: [restoreObjectsCommand(target), ...options.map(shellQuote)].join(' '),
    objects: objects.filter(({ bytes }) => bytes > 0),
    unavailable: objects.filter(({ bytes }) => bytes === 0).map(({ key }) => escapedKey(key)),
    source: { revision: sourceRevision },
    sourceRevision,
    deletion: undefined,
    isFromOtherCluster: false,
  };
}

async function readFromHosts(
  context: CommandContext,
  connections: AgentConnections,
  request: DeletedRequest,
): Promise<Member[]> {
  const { cluster, root, deleted, from } = request;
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
  const params = {
    history,
    registry: root,
    first: Number(deleted.revision),
    last: Number(deleted.lastRevision),
  };
  return tryHostsInOrder(
    context,
    await rankHosts(connections.links, archives, history !== current),
    async ({ link, warnings }) => {
      const node = link.nodeAddress.name;
      const found = await context.progress.phase(`Find the deleted objects on ${node}`, () =>
        ignoreUnknownMethod(link.call('history.deletedObjects', params, historyLimits.replayMsMax)),
      );
      if (found === undefined)
        throw new Failure({ exit: 'refused', what: `--objects requires a newer etcd-agent on ${node}` });
      const members = await withTemporarySnapshot(
        context,
        'the deleted objects',
        { link, snapshot: found.file },
        (path) => readMembers(path, request),
      );
      const isTooOld =
        (found.historyAfter ?? 0) >= params.first ||
        (members.length > 0 && members.every(({ object }) => object.bytes === 0));
      if (isTooOld)
        throw new Failure({
          exit: 'failed',
          what: `the deletion began before the history on ${node}, which starts after revision ${found.historyAfter}`,
        });
      for (const warning of warnings) context.terminal.show(`warning: ${warning}`);
      return members;
    },
  );
}

/** `history.deletedObjects` describes the file. */
function readMembers(file: string, { root, spool }: DeletedRequest): Promise<Member[]> {
  return withFileReader(file, async (readAt) => {
    const members: Member[] = [];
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
          name: kubernetes.objectName(path, kubernetes.formatObjectKind(object)),
          object,
        });
      }
    return members;
  });
}

/** A root selects its dependents too. As in kubectl, a kind's group may be omitted. */
function membersNamed(members: readonly Member[], typed: string): Member[] {
  const named = members.filter(({ name, object }) =>
    [name, name.replace(/^([^./]+)[^/]*/, '$1'), escapedKey(object.key)].includes(typed),
  );
  if (named.length === 0)
    throw new Failure({
      exit: 'usage',
      what: `${typed} is not part of this deletion`,
      cause: `--only expects KIND/[NAMESPACE/]NAME or a key; the roots are ${formatRoots([...new Set(members.map(({ root }) => root))])}`,
      next: 'to list all roots, replace --only with --dry-run',
    });
  return members.filter((member) => named.some(({ name }) => name === member.root || name === member.name));
}
