/** Kubernetes marks an object with finalizers before it deletes it, so an undo must restore the value before the mark. */
import { EtcdError, keyAfter, keyText, kubernetes, type StoredKey } from '@etcd-agent/etcd';
import { restoreCommand } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { type KeyPair, type LiveKey, stateOf } from './plan/restore-plan.js';

export function isMarked(value: Uint8Array): boolean {
  return kubernetes.markedMsOf(value) !== undefined;
}

/** A snapshot's keys have no `modRevision`, and must already have been read with `skipsUpdate`. */
export async function* withIntactValues(
  pairs: AsyncIterable<KeyPair>,
  reach: Pick<FailoverKeyClient, 'call'>,
  prefix: string,
): AsyncGenerator<KeyPair> {
  for await (const pair of pairs) {
    let source = pair.source!;
    while (stateOf(pair) !== 'leased' && isMarked(source.value)) {
      const previous = await previousValue(reach, source);
      if (previous === undefined) throw markedFailure(source, prefix);
      source = previous;
    }
    yield { ...pair, source };
  }
}

async function previousValue(
  reach: Pick<FailoverKeyClient, 'call'>,
  { key, modRevision }: StoredKey & Partial<LiveKey>,
): Promise<LiveKey | undefined> {
  if (modRevision === undefined) return undefined;
  const revision = String(BigInt(modRevision) - 1n);
  try {
    return (
      await reach.call((client) => client.pageWithValues({ from: key, end: keyAfter(key) }, 1, revision))
    ).keys[0];
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'compacted') return undefined;
    throw error;
  }
}

function markedFailure({ key, value }: StoredKey, prefix: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `Kubernetes marked ${keyText(key)} for deletion before the last compaction`,
    cause: 'with that value, the object would be deleted again',
    next: `${restoreCommand(prefix)} --until @${kubernetes.markedMsOf(value)! / 1_000} --dry-run   # the time of the mark`,
  });
}
