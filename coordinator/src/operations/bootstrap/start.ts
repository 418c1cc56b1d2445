/**
 * Starting the members of a bootstrap, so that none waits for another.
 *
 * An etcd that has no data yet asks its peers whether it was a member before, one after the other in the order of their URLs, until one
 * answers. One that listens and is still asking itself does not, and is given a second: started all at once, each waits for the others.
 * So the first in that order begins alone. It is refused by all at once, and when its log is there it answers everybody else.
 */
import { loadEtcdClient } from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { onEvery } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';

/** Between two looks for the log of the first. */
const logMs = 20;
/** One that has no log by then is slow or fails: the others are not held up any longer. */
const logMsMax = 2_000;

/** Returns when every service manager has accepted its start. Throws Failure where one has refused; the others are started all the same. */
export async function startMembers(links: readonly NodeLink[], bootstrapId: string): Promise<void> {
  const start = (link: NodeLink) => link.call('etcd.start', { bootstrapId });
  const [first] = [...links].sort((a, b) => (a.nodeAddress.peerURL < b.nodeAddress.peerURL ? -1 : 1));
  if (first === undefined) return;
  const begun = start(first);
  // What the verification needs next is loaded while there is nothing else to do here.
  const hasLog = begun.then(() => Promise.all([waitForLog(first), loadEtcdClient()])).catch(() => {});
  // Its agent may hang, too.
  const answers = Promise.race([hasLog, systemClock.sleep(logMsMax)]);
  await onEvery(links, (link) => (link === first ? begun : answers.then(() => start(link))));
}

async function waitForLog(link: NodeLink): Promise<void> {
  await observeUntil(
    () => link.call('node.observe', { etcd: 'leave' }),
    ({ dataDir }) => dataDir.kind === 'ours' && dataDir.wal.kind === 'present',
    { clock: systemClock, everyMs: logMs, untilMs: systemClock.monotonicMs() + logMsMax },
  );
}
