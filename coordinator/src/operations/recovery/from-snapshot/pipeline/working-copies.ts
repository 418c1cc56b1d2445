/** Asks the hosts what an operation will do to their disks, and has them keep the copies that it needs. */
import type { KeptCopy } from '@etcd-agent/protocol';
import { collectAnswers } from '../../../../cluster/agents/optional-query.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { describeForecasts, type SpaceOutlook } from '../plan/disk-space.js';

/** A member allocates its first WAL segment and the next one. */
const newWalBytes = 128 * 1024 ** 2;

/** @param restoredBytes the size of the snapshot, or 0 if the members' previous data is only moved back */
export async function forecastDiskSpace(
  links: readonly NodeLink[],
  restoredBytes: number,
): Promise<SpaceOutlook> {
  const request = { addedBytes: restoredBytes && restoredBytes + newWalBytes, dbSizeBytes: restoredBytes };
  const answers = await collectAnswers(links, 'the disk forecast', ({ call }) =>
    call('work.forecast', request),
  );
  return describeForecasts(
    answers.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value })),
    restoredBytes,
  );
}

interface HostedCopy {
  /** Undefined if every node has the copy. */
  readonly node?: string;
  readonly sha256: string;
}

/**
 * Replaces each host's list of kept copies. A failure only warns, because the spec also protects the snapshot once the
 * agent has it.
 *
 * @param copies those for `operation` stay until the next spec, and each `survivor` while the spec has `incarnationId`
 */
export async function keepCopies(
  links: readonly NodeLink[],
  incarnationId: string,
  copies: Readonly<Record<KeptCopy['reason'], readonly HostedCopy[]>>,
): Promise<void> {
  const copiesOn = (name: string): KeptCopy[] =>
    (['survivor', 'operation'] as const).flatMap((reason) =>
      copies[reason].filter(({ node = name }) => node === name).map(({ sha256 }) => ({ sha256, reason })),
    );
  await collectAnswers(links, 'the list of kept copies', ({ call, nodeAddress }) =>
    call('work.keep', { operation: incarnationId, copies: copiesOn(nodeAddress.name) }),
  );
}
