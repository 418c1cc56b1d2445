/** Checks that the etcd versions support a planned change. */
import { type EtcdVersion, replayBlocker } from '@etcd-agent/etcd';
import { editTopologyAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';

/** Throws Failure if the log of one of these etcd versions could not be replayed. */
export function requireLogReplaySupport(versions: Iterable<EtcdVersion | undefined>): void {
  const cause = [...versions].map((version) => version && replayBlocker(version)).find(Boolean);
  if (cause !== undefined)
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.continuous cannot be used with this etcd version',
      cause,
      next: editTopologyAdvice('remove snapshots.continuous'),
    });
}
