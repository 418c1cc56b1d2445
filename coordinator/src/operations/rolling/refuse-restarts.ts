/** Whatever speaks against a restart of members now, said before anything is changed. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { installedEtcds } from '../../cluster/core/etcd-versions.js';
import type { Maintenance } from '../../cluster/core/open-maintenance.js';
import { isUpgrade } from '../../cluster/core/pending-restarts.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import type { Reached } from '../../cluster/link/connect.js';
import { blockers } from './plan/next-member.js';
import { quotaBlockers } from './plan/quota-rules.js';

interface Restarts {
  readonly nodes: readonly string[];
  /** The quota that they are to run with. */
  readonly quotaBytes?: number | undefined;
  /** Links to their agents, where there are any already. */
  readonly reached?: Reached;
  /** What is not done now. */
  readonly what: string;
  /** What to do where a member is not healthy. */
  readonly whenUnhealthy?: ReturnType<typeof refusals.onlyWhenHealthy>;
}

/** Throws Failure where there is a reason against it. */
export async function refuseRestarts(
  maintenance: Maintenance,
  seen: ClusterState,
  { nodes, quotaBytes, reached, what, whenUnhealthy = refusals.onlyWhenHealthy() }: Restarts,
): Promise<void> {
  const full = quotaBytes === undefined ? [] : quotaBlockers(seen.members, quotaBytes);
  const where = [...full, ...blockers(seen)];
  if (where.length > 0)
    throw new Failure({
      exit: 'refused',
      what,
      where,
      ...(full.length > 0 ? refusals.databaseFull() : whenUnhealthy),
    });
  const asked = maintenance.nodeAddresses.filter(({ name }) => nodes.includes(name));
  const installed = await (reached === undefined
    ? withAgents(maintenance.cluster, asked, installedEtcds)
    : installedEtcds(reached));
  const upgrades = seen.members
    .filter(({ node }) => nodes.includes(node))
    .flatMap((member) => upgradeOf(member, installed));
  if (upgrades.length > 0)
    throw new Failure({ exit: 'refused', what, where: upgrades, ...refusals.upgradeInstead() });
}

/** A restart takes the etcd that is on the host: with another minor version there it would begin an upgrade without any check of it. */
function upgradeOf(
  { node, version }: MemberState,
  installed: Awaited<ReturnType<typeof installedEtcds>>,
): string[] {
  const etcd = installed.get(node)?.text;
  return isUpgrade({ etcd }, version)
    ? [`${node} runs etcd ${version}, and would start again as ${etcd}`]
    : [];
}
