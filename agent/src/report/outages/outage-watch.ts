/** Records each outage of another node, and raises `repeatedOutages`. No healing rule or command depends on it. */
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import { countOutages, noOutages, type OutageHistory } from './plan/count-outages.js';

/** The protocol's limit for one item of evidence allows this many names. */
const nodesMax = 7;

/** Returns the function to call with each assessment of the healing loop. */
export function watchOutages(
  healer: Pick<Healer, 'conditions' | 'events' | 'nowMs'>,
  isChanging: () => boolean,
): (assessment: HealAssessment) => void {
  let histories = new Map<string, OutageHistory>();
  return ({ observation, observed }) => {
    const { localNode, peers, pause } = observed;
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
      const after = countOutages(before, peer, poll);
      histories.set(peer.node, after);
      if (before.isInService && after.outagesMs.at(-1) === poll.nowMs) {
        const message = `${peer.node} has lost its connection: outage ${after.outagesMs.length} within an hour`;
        void healer.events.record('waiting', 'outage', message);
      }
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
