/** Decides which members `quota set` leaves out. */
import { hasNoSpace } from '../../../cluster/core/plan/member-states.js';
import type { LiveFacts } from './apply-facts.js';

/**
 * Returns the members that are down or have no reachable agent, if the others may restart without them. That is the
 * case during a NOSPACE alarm: a restart may interrupt reads for a few seconds, but refusing would keep writes stopped.
 */
export function bypassedNodes({ state, agents, levels }: LiveFacts, raisesQuota: boolean): string[] {
  // Older agents refuse such a restart.
  if (!raisesQuota || !hasNoSpace(state) || [...levels.values()].some((level) => level < 8)) return [];
  return state.members.filter(({ node, healthy }) => !healthy || !agents.has(node)).map(({ node }) => node);
}
