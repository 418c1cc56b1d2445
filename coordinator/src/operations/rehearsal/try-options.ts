/** Options of etcd from the topology, asked of the etcd that every host has, before any member is restarted with them. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { askAgents } from '../../cluster/core/ask-agents.js';
import type { Reached } from '../../cluster/link/connect.js';

type Options = Readonly<Record<string, string>> | undefined;

/** Throws Failure where an etcd does not take them, and where an agent cannot say it. `program`: another one that is on the hosts already. */
export async function refuseOptions(reached: Reached, options: Options, program?: string): Promise<void> {
  if (options === undefined) return;
  const asked = { options, ...(program === undefined ? {} : { program }) };
  const { answered, silent } = await askAgents(reached, (link) => link.call('etcd.tryOptions', asked));
  if (silent[0] !== undefined) throw silent[0].failure;
  const where = answered.flatMap(({ nodeAddress, value }) =>
    value.problems.map((problem) => `${nodeAddress.name}: ${problem}`),
  );
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'etcd does not take these options',
    where,
    ...refusals.optionsWrong(),
  });
}
