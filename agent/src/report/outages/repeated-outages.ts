/** Counts the outages of the other nodes, and raises `repeatedOutages`. No healing rule or command depends on it. */
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import { countOutages, noOutages, type OutageHistory } from './plan/count-outages.js';

/** The protocol's limit for one item of evidence allows this many names. */
const nodesMax = 7;

/** Returns the function to call with each assessment of the healing loop. */
export function watchOutages(
  healer: Pick<Healer, 'conditions' | 'nowMs'>,
  isChanging: () => boolean,
): (assessment: HealAssessment) => void {
  let histories = new Map<string, OutageHistory>();
  return ({ observation, observed }) => {
    const { localNode, peers, pause, drain } = observed;
    const poll = {
      observed,
      responding: observation.endpoints.flatMap(({ node, status }) =>
        status === undefined ? [] : [{ node, hasLeader: status.leader !== 'none' }],
      ),
      isPlanned: isChanging() || pause !== undefined || localNode.underOperation !== undefined,
      nowMs: healer.nowMs,
    };
    const previous = histories;
    histories = new Map();
    for (const peer of peers) {
      if (localNode.removedBy !== undefined || localNode.removed.includes(peer.node)) continue;
      const before = previous.get(peer.node) ?? noOutages;
      histories.set(
        peer.node,
        countOutages(before, peer, { ...poll, isPlanned: poll.isPlanned || drain?.node === peer.node }),
      );
    }
    const repeated = [...histories].filter(([, { isRepeated }]) => isRepeated).slice(0, nodesMax);
    if (repeated.length === 0) return healer.conditions.clear('repeatedOutages');
    const counts = repeated.map(([node, { outagesMs }]) => `${outagesMs.length} outages of ${node}`);
    healer.conditions.raise(
      'repeatedOutages',
      `${localNode.node} observed ${counts.join(' and ')} within an hour`,
      {
        nodes: repeated.map(([node]) => node).join(','),
      },
    );
  };
}
