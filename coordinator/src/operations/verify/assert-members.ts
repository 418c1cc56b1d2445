/** Checks that the running cluster has the expected cluster ID and members. Performs no I/O. */
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { Remedy } from '../../base/failure.js';
import { Failure } from '../../base/failure.js';
import type { ClusterView } from '../../cluster/members/probe-members.js';
import type { ClusterRecord } from '../../store/state/records.js';

type Expected = Pick<ClusterRecord, 'clusterId' | 'members' | 'unwanted' | 'completedAt'>;
type Entry = NonNullable<ClusterView['members']>[number];

/**
 * Throws Failure if the cluster ID or member list does not match the stored cluster record. Member IDs are compared
 * only during the initial bootstrap, because a later repair can give a member a new ID while keeping its name and peer
 * URLs.
 */
export function assertMembers({ endpoints, members }: ClusterView, record: Expected): void {
  const hasHealed = record.completedAt !== undefined;
  const desired = record.members.filter(({ name }) => !record.unwanted.includes(name));
  const removedURLs = record.members
    .filter((member) => !desired.includes(member))
    .flatMap(({ peerURLs }) => peerURLs);
  const listed = (members ?? []).filter(({ peerURLs }) => !peerURLs.some((url) => removedURLs.includes(url)));
  const found = listed.map((entry) => describe(entry, hasHealed) + stateOf(entry)).sort();
  const expected = desired
    .map(({ memberId, name, peerURLs }) => describe({ id: memberId, name, peerURLs }, hasHealed))
    .sort();
  const others = endpoints.filter(({ status }) => status?.clusterId !== record.clusterId);
  if (found.join('\n') === expected.join('\n') && others.length === 0) return;
  throw new Failure({
    exit: 'failed',
    what: 'the cluster is running but does not match the one recorded in the state directory',
    where: [
      ...others.map(({ name, status }) => `${name} reports cluster ID ${status?.clusterId ?? 'unknown'}`),
      `found members: ${found.join('; ') || 'none'}`,
      `expected cluster ${record.clusterId}: ${expected.join('; ')}`,
    ],
    cause: hasHealed
      ? 'a member is still joining, the membership was changed manually, or another cluster is running at these addresses'
      : 'the membership was changed manually during bootstrap, or another cluster is running at these addresses',
    ...otherMembersAdvice(),
  });
}

/** Throws Failure if any endpoint reports a cluster ID other than `clusterId`. */
export function assertClusterId(
  { endpoints }: ClusterView,
  { clusterId }: Pick<Expected, 'clusterId'>,
): void {
  const others = endpoints.filter(({ status }) => status?.clusterId !== clusterId);
  if (others.length === 0) return;
  throw new Failure({
    exit: 'failed',
    what: `some members do not belong to cluster ${clusterId}`,
    where: others.map(({ name, status }) => `${name} reports cluster ID ${status?.clusterId ?? 'unknown'}`),
    ...otherMembersAdvice(),
  });
}

function describe(
  {
    id,
    name,
    peerURLs,
  }: { readonly id: string; readonly name: string; readonly peerURLs: readonly string[] },
  hasHealed: boolean,
): string {
  return `${hasHealed ? '' : `${id} `}${name || 'unnamed'} ${[...peerURLs].sort().join(',')}`;
}

/**
 * Returns a suffix that labels a member as unstarted or as a learner. Entries in the expected member list never have a
 * suffix, so a member in either state is reported as a mismatch.
 */
function stateOf({ started, role }: Entry): string {
  if (!started) return ' (unstarted)';
  return role === 'learner' ? ' (learner)' : '';
}

function otherMembersAdvice(): Remedy {
  return { next: `${coordinator()} member list; ${coordinator()} heal status` };
}
