/** A snapshot that has been found but not read. If it is on a host, most commands can leave it there. */

import type { kubernetes } from '@etcd-agent/etcd';
import { ignoreErrors } from '@etcd-agent/platform';
import type { KeySelection } from '@etcd-agent/protocol';
import { Fault, historyLimits, LinkError } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { Failure } from '../../../../base/failure.js';
import { showNotice } from '../../../../base/notices.js';
import { callWithProgress } from '../../../../cluster/agents/data-call.js';
import { toNodeFailure } from '../../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { locatedAgentSnapshot } from './locate-on-agent.js';
import type { DownloadContext, HostedSnapshot, LocatedSnapshot } from './located-snapshot.js';
import { withPlaintextSnapshot } from './located-snapshot.js';

export interface SnapshotSource
  extends Pick<LocatedSnapshot, 'name' | 'sha256' | 'listing' | 'host' | 'defect'> {
  /** Downloads and decrypts the snapshot if necessary. The path is valid only until `use` returns. */
  withFile<T>(use: (path: string) => Promise<T>): Promise<T>;
}

export function locatedSource(context: DownloadContext, located: LocatedSnapshot): SnapshotSource {
  return { ...located, withFile: (use) => withPlaintextSnapshot(context, located, use) };
}

export function hostedSource(context: DownloadContext, { link, snapshot }: HostedSnapshot): SnapshotSource {
  return locatedSource(context, locatedAgentSnapshot(link, snapshot));
}

/** Downloads a snapshot that was created only for this purpose, and deletes it from its host. */
export function withTemporarySnapshot<T>(
  context: DownloadContext,
  name: string,
  { link, snapshot }: HostedSnapshot,
  use: (path: string) => Promise<T>,
): Promise<T> {
  return withPlaintextSnapshot(context, { ...locatedAgentSnapshot(link, snapshot), name }, async (path) => {
    await link.call('snapshot.forget', { sha256: snapshot.sha256 }).catch(ignoreErrors(Fault, LinkError));
    return use(path);
  });
}

/** An agent refuses to read a snapshot that is damaged or missing. That has the same exit code as a damaged download. */
export function hostedReadFailure({ nodeAddress }: NodeLink, name: string, error: unknown): Failure {
  if (!(error instanceof Fault) || error.kind !== 'refused') return toNodeFailure(nodeAddress, error);
  const what = `${name} is not a valid snapshot`;
  return new Failure(
    { exit: 'failed', what, cause: error.message, ...refusalAdvice.snapshotDamaged() },
    { cause: error },
  );
}

export interface KeyFilter {
  /** If set, the file may lack all other keys. */
  readonly prefix?: Uint8Array;
  /** If the file has the history after this revision, it may also lack the keys that were not deleted since. */
  readonly deletedAfter?: number;
  /** If set, the file may lack the objects that do not belong to this Namespace or CRD. */
  readonly objectsOf?: kubernetes.CascadeTarget;
}

/** Returns undefined if the filter selects every key. */
export function keySelectionOf({
  prefix = new Uint8Array(),
  deletedAfter,
  objectsOf,
}: KeyFilter): KeySelection | undefined {
  if (prefix.length === 0 && deletedAfter === undefined && objectsOf === undefined) return undefined;
  return {
    prefix: Buffer.from(prefix).toString('base64', 0, historyLimits.keyBytesMax),
    deletedAfter,
    objectsOf,
  };
}

/** Like `withFile`, but downloads only the selected keys if the host can extract them. */
export async function withSelectedKeys<T>(
  context: DownloadContext,
  source: SnapshotSource,
  filter: KeyFilter,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const keys = keySelectionOf(filter);
  // An extract always has a checksum, which would hide that the original has none.
  if (keys === undefined || source.host?.snapshot.seal !== 'right') return source.withFile(use);
  const {
    link,
    snapshot: { sha256 },
  } = source.host;
  const snapshot = await context.progress.phase(
    `Select the keys on ${link.nodeAddress.name}`,
    async (report) => {
      try {
        return await callWithProgress(link, report, 'snapshot.selectKeys', { sha256, keys });
      } catch (error) {
        // An agent without disk space can still send the whole file.
        if (!(error instanceof Fault) || error.kind === 'refused')
          throw hostedReadFailure(link, source.name, error);
        showNotice(`downloading the whole snapshot instead: ${error.message}`);
        return undefined;
      }
    },
  );
  return snapshot === undefined
    ? source.withFile(use)
    : withTemporarySnapshot(context, source.name, { link, snapshot }, use);
}
