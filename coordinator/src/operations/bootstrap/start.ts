/**
 * Starts the initial members in an order that avoids startup delays.
 *
 * When etcd starts without data, it checks whether it has been a member before by querying its peers in URL order until
 * one responds. A peer that is still running the same check accepts the connection but does not respond, so the query
 * times out after one second. Members started together would therefore all wait for each other.
 *
 * To avoid this, one member starts first. No peer is listening yet, so its queries fail immediately. Once it has a WAL,
 * it can respond to the other members.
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
 * Starts etcd on the given nodes, and resolves once every service manager has accepted the request. If the request
 * fails on a node, starts the remaining members anyway and then throws Failure.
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
