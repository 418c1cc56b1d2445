/** Checks whether the members' logs have forked, in which case starting them keeps the writes of only one side. */

import { historyIdOf } from '@etcd-agent/protocol';
import { requireAnswers } from '../../../cluster/agents/optional-query.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { surveyHosts } from '../../backup/salvage/survey-hosts.js';
import type { RecoveryContext } from './observe.js';
import type { RecoveryInputs } from './plan/inputs.js';
import { describeFork } from './plan/plan-source.js';
import { readableWalEnds } from './plan/survivors.js';

/** Returns the evidence. A fork within one raft term is found only if an agent has noticed it earlier. */
export async function findFork(
  context: RecoveryContext,
  links: readonly NodeLink[],
  disks: RecoveryInputs,
): Promise<string | undefined> {
  const responded = await requireAnswers(links, 'the healing status', (link) => link.call('heal.status', {}));
  const witness = responded.find(({ value }) => value.waiting.some(({ rule }) => rule === 'writesLost'));
  if (witness !== undefined)
    return `${witness.nodeAddress.name} has committed writes that other members lack`;
  // A survey reads every WAL, and compares only the terms.
  if (new Set(readableWalEnds(disks).map(({ lastTerm }) => lastTerm)).size < 2) return undefined;
  const { sources } = await surveyHosts(context, links, historyIdOf(context.record), {
    withDatabases: false,
  });
  return describeFork(sources);
}
