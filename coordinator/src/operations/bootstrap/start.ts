/**
 * Starts the initial members in an order that avoids startup delays.
 *
 * A member that starts without data checks with its peers that it has not already been bootstrapped, trying them in URL
 * order until one responds. A peer that is still running the same check accepts the connection but does not respond, so
 * the request times out after one second. If all members started together, they would wait for each other.
 *
 * To avoid this, we start one member first. Its requests fail immediately, because no peer is listening yet. Once it
 * has created its WAL, it can respond to the others.
 */
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { runOnAllAgents } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';

/** How often to check whether the first member has created its WAL. */
const logMs = 20;
/** How long to wait for the first member to create its WAL before starting the other members anyway. */
const logMsMax = 2_000;

/**
 * Starts etcd on the given nodes. Resolves once the service manager on every node has accepted the start request. If a
 * request fails, the remaining members are still started before Failure is thrown.
 */
export async function startMembers(links: readonly NodeLink[], bootstrapId: string): Promise<void> {
  const start = (link: NodeLink) => link.call('etcd.start', { bootstrapId });
  const [first] = [...links].sort((a, b) => (a.nodeAddress.peerURL < b.nodeAddress.peerURL ? -1 : 1));
  if (first === undefined) return;
  const begun = start(first);
  const hasLog = begun.then(() => waitForLog(first)).catch(() => {});
  // Apply the timeout here as well as in `waitForLog`, so that a hung agent on the first node cannot prevent the other
  // members from starting.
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
