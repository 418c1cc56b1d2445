/** Derives link states and partitions from the agents' reports. This module has no side effects. */
import type { Reachability } from '../status/reachability.js';
import type { LiveLink } from './document.js';

/** An etcd that responds is reachable, even if it has no quorum. */
export function linkState(report: Pick<Reachability, 'agent' | 'etcd'> | undefined): LiveLink['state'] {
  const known = [report?.agent, report?.etcd].filter((each) => each !== undefined && each !== 'unknown');
  const unreachable = known.filter((each) => each === 'silent');
  if (known.length === 0) return 'unknown';
  if (unreachable.length === 0) return 'up';
  return unreachable.length === known.length ? 'down' : 'partial';
}

/**
 * Returns the groups of nodes that cannot reach each other, largest first, or no groups if there is no partition. Each
 * group must contain an agent that has reported, because a node that no agent reaches may simply be down.
 */
export function findNetworkPartition(
  names: readonly string[],
  links: readonly Omit<LiveLink, 'text'>[],
): string[][] {
  let groups = names.map((name) => [name]);
  for (const { from, to, state } of links) {
    if (state !== 'up' && state !== 'partial') continue;
    const joined = groups.filter((group) => group.includes(from) || group.includes(to));
    const merged = names.filter((name) => joined.some((group) => group.includes(name)));
    groups = [...groups.filter((group) => !joined.includes(group)), merged];
  }
  const reporting = groups.filter((group) =>
    links.some(({ from, state }) => group.includes(from) && state !== 'unknown'),
  );
  return reporting.length < 2
    ? []
    : reporting.sort((a, b) => b.length - a.length || names.indexOf(a[0]!) - names.indexOf(b[0]!));
}
