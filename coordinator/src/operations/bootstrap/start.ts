/**
 * Starts the initial members in an order that avoids startup delays.
 *
 * An etcd without data asks its peers, in URL order, whether it has been a member before, and stops at the first
 * response. A peer that is listening but still running the same check does not respond, which costs a one-second
 * timeout. Members started together would therefore all wait for each other. Instead, the first member starts alone:
 * its connections are refused immediately, and once it has a WAL it can respond to the others.
 */
import { loadEtcdClient } from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { runOnAllAgents } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';

/** Polling interval for the first member's WAL. */
const logMs = 20;
/** How long to wait for the first member to create its WAL before starting the other members anyway. */
const logMsMax = 2_000;

/**
 * Starts etcd on the given nodes, and resolves once every service manager has accepted the request. If one rejects it,
 * the other members are still started before Failure is thrown.
 */
export async function startMembers(links: readonly NodeLink[], bootstrapId: string): Promise<void> {
  const start = (link: NodeLink) => link.call('etcd.start', { bootstrapId });
  const [first] = [...links].sort((a, b) => (a.nodeAddress.peerURL < b.nodeAddress.peerURL ? -1 : 1));
  if (first === undefined) return;
  const begun = start(first);
  // Use the idle time to load the etcd client, which the verification needs next.
  const hasLog = begun.then(() => Promise.all([waitForLog(first), loadEtcdClient()])).catch(() => {});
  // Use a separate timer, so that a hung agent on the first node cannot block the other members.
  const answers = Promise.race([hasLog, systemClock.sleep(logMsMax)]);
  await runOnAllAgents(links, (link) => (link === first ? begun : answers.then(() => start(link))));
}

async function waitForLog(link: NodeLink): Promise<void> {
  await observeUntil(
    () => link.call('node.observe', { etcd: 'leave' }),
    ({ dataDir }) => dataDir.kind === 'ours' && dataDir.wal.kind === 'present',
    { clock: systemClock, everyMs: logMs, untilMs: systemClock.monotonicMs() + logMsMax },
  );
}
