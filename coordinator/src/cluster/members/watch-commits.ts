/** Finds out whether a cluster whose reads have timed out still commits writes. */
import { EtcdError, type EtcdReader, type QuorumProbe, trackQuorum } from '@etcd-agent/etcd';
import { system } from '../../base/system.js';

const pollMs = 250;

/**
 * Polls the members' status until `trackQuorum` reaches a conclusion. `probe` is a member's response at `probedMs`, on
 * the clock of `performance.now`. Returns at once if no member knows a leader.
 */
export async function watchCommits(
  members: readonly { readonly admin: Pick<EtcdReader, 'status'>; readonly probe: QuorumProbe }[],
  probedMs: number,
): Promise<boolean> {
  const probes = members.map(({ probe }) => probe);
  if (!probes.some(({ status, timedOut }) => timedOut && (status?.leader ?? 'none') !== 'none')) return false;
  let track = trackQuorum(undefined, probes, probedMs);
  // A member that does not respond must not delay the others.
  const pending = new Set<number>();
  do {
    for (const [at, { admin, probe }] of members.entries()) {
      if (pending.has(at)) continue;
      pending.add(at);
      void repeatProbe(admin, probe).then((repeated) => {
        probes[at] = repeated;
        pending.delete(at);
      });
    }
    await system.clock.sleep(pollMs);
    track = trackQuorum(track, probes, system.clock.monotonicMs());
  } while (track.state === 'undecided');
  return track.state === 'committing';
}

async function repeatProbe(admin: Pick<EtcdReader, 'status'>, first: QuorumProbe): Promise<QuorumProbe> {
  try {
    return { ...first, status: await admin.status() };
  } catch (error) {
    return { ...first, status: undefined, timedOut: error instanceof EtcdError && error.kind === 'deadline' };
  }
}
