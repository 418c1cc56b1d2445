/** Kubernetes marks an object with finalizers before it deletes it, so an undo must restore the value before the mark. */
import { EtcdError, formatKey, keyAfter, kubernetes, type StoredKey } from '@etcd-agent/etcd';
import { dataRestoreCommand } from '../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { keyDiffStateOf, type LiveKey, type SourceAndLiveKey } from './plan/restore-plan.js';

const reason = 'Kubernetes marked for deletion before the last compaction';
const commandsMax = 10;

export function isMarkedForDeletion(value: Uint8Array): boolean {
  return kubernetes.deletionTimestampMsOf(value) !== undefined;
}

/**
 * Omits an object whose intact value was compacted, and passes it to `onSkip`. A snapshot's keys have no `modRevision`,
 * and must already have been read with `skipsUpdate`.
 */
export async function* withPreDeletionValues(
  pairs: AsyncIterable<SourceAndLiveKey>,
  keyClient: Pick<FailoverKeyClient, 'call'>,
  onSkip?: (marked: StoredKey, live: LiveKey | undefined) => void,
): AsyncGenerator<SourceAndLiveKey> {
  for await (const pair of pairs) {
    let source = pair.source;
    while (source !== undefined && keyDiffStateOf(pair) !== 'leased' && isMarkedForDeletion(source.value))
      source = await previousValue(keyClient, source);
    if (source === undefined) onSkip?.(pair.source!, pair.live);
    else yield { ...pair, source };
  }
}

async function previousValue(
  keyClient: Pick<FailoverKeyClient, 'call'>,
  { key, modRevision }: StoredKey & Partial<LiveKey>,
): Promise<LiveKey | undefined> {
  if (modRevision === undefined) return undefined;
  const revision = String(BigInt(modRevision) - 1n);
  try {
    return (
      await keyClient.call((client) => client.pageWithValues({ from: key, end: keyAfter(key) }, 1, revision))
    ).keys[0];
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'compacted') return undefined;
    throw error;
  }
}

/** Collects the objects that `withPreDeletionValues` omits. */
export class SkippedObjects {
  count = 0;
  /** Excludes the objects that exist again, so that a rerun succeeds after they have been restored separately. */
  missing = 0;
  private readonly commands: string[] = [];

  add({ key, value }: StoredKey, live: LiveKey | undefined): void {
    this.count += 1;
    if (live === undefined) this.missing += 1;
    if (this.commands.length === commandsMax) return;
    const markedSeconds = kubernetes.deletionTimestampMsOf(value)! / 1_000;
    this.commands.push(`${dataRestoreCommand(formatKey(key), true)} --until @${markedSeconds} --dry-run`);
  }

  /** The command also fails, unless the objects exist again. */
  warning(): Warning {
    const more = this.count - this.commands.length;
    const lines = [
      `skipping the objects that ${reason} (${this.count}); to restore them from the archive:`,
      ...this.commands,
      ...(more > 0 ? [`(${more} more)`] : []),
    ];
    return warning('existing', lines.join('\n  '));
  }

  /** The error for a request that selects no other keys. */
  failure(): Failure {
    return new Failure({
      exit: 'failed',
      what: `found only objects that ${reason} (${this.count})`,
      cause: 'with the marked value, an object would be deleted again',
      next: this.commands.join('\n'),
    });
  }
}
