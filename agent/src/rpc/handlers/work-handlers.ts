/** RPC handlers for the working copies, and the wrapper that tells `WorkingCopies` which command uses each of them. */
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import {
  type AgentMethods,
  type RpcHandlers,
  type StoredSnapshot,
  usesWorkingCopies,
} from '@etcd-agent/protocol';
import { memberCopyBytes } from '../../backup/snapshots/snapshot-quarantine.js';
import { fileBytes } from '../../member/data/file-systems.js';
import { databasePath } from '../../member/data/read-database.js';
import type { RpcCallContext } from '../call-context.js';

type Handlers = RpcHandlers<AgentMethods, RpcCallContext>;

export const workHandlers: Pick<Handlers, Extract<keyof AgentMethods, `work.${string}`>> = {
  async 'work.begin'({ command }, { snapshots, caller }) {
    snapshots.copies.begin(caller.channel, command);
    return {};
  },
  async 'work.end'({ command }, { snapshots }) {
    await snapshots.copies.end(command);
    return {};
  },
  async 'work.keep'({ operation, copies }, { snapshots }) {
    await snapshots.copies.keep(operation, copies);
    return {};
  },
  async 'work.space'(_params, { host, snapshots, snapshotDirectory }) {
    const dataDir = (await host.store.spec())?.etcd.dataDir;
    const copied = dataDir && (await memberCopyBytes(host.files, dataDir).catch(ignoreErrors(FileError)));
    const stored =
      dataDir && (await fileBytes(host.files, databasePath(dataDir)).catch(ignoreErrors(FileError)));
    return {
      otherDiskBytes: (await snapshots.work.capacity(snapshotDirectory, 'otherDisks')).freeBytes,
      memberCopyBytes: copied || 0,
      databaseBytes: stored || 0,
      evictableBytes:
        dataDir === undefined
          ? 0
          : (await snapshots.copies.evictableBytes(dataDir)) + (await snapshots.scratchBytes(dataDir)),
    };
  },
  'work.forecast': (request, { budget }) => budget.forecast(request),
};

/** The parameters that name a working copy. */
interface CopyParams {
  readonly sha256?: string;
  readonly uploaded?: { readonly sha256: string } | null;
  readonly exports?: readonly (string | null)[];
}

/** These methods create the copy that their `sha256` names. */
const receives = /^snapshot\.(beginBinary|binaryPiece|pull)/;
/** These return a copy that they have only read. */
const tests = /^snapshot\.(verify|test)/;

export function trackWorkingCopies(handlers: Handlers): Handlers {
  const wrapped = Object.entries(handlers).map(([method, handler]) => {
    if (!usesWorkingCopies(method)) return [method, handler];
    const handle = handler as (params: unknown, context: RpcCallContext) => Promise<unknown>;
    const track = async (params: CopyParams, context: RpcCallContext) => {
      const { host, snapshots, caller } = context;
      // A command that resumes or undoes an operation inherits its snapshot.
      const hold = method.startsWith('operation.') ? (await host.store.spec())?.hold : undefined;
      const inherited = hold?.kind === 'restore' ? hold.snapshot.sha256 : undefined;
      const target = receives.test(method) ? params.sha256 : undefined;
      const created = [target, params.uploaded?.sha256, ...(params.exports ?? []), inherited];
      return snapshots.copies.use(
        caller.channel,
        { read: [params.sha256 ?? []].flat(), created: created.flatMap((sha256) => sha256 ?? []) },
        () => handle(params, context),
        (result) => (tests.test(method) ? [] : returnedHashes(result)),
      );
    };
    return [method, track];
  });
  return Object.fromEntries(wrapped) as Handlers;
}

/** A result is a stored snapshot, or has one as a field. */
function returnedHashes(result: unknown): string[] {
  const values = [result, ...Object.values(result as object)] as (Partial<StoredSnapshot> | null)[];
  return values.flatMap((value) => (value?.origin === 'received' ? (value.sha256 ?? []) : []));
}
