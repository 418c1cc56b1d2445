/** Checks each new `walDir` on its host before `apply` changes anything. */
import { type Warning, warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import { runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { checkWalDir } from '../../../cluster/preflight/wal-dir.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/**
 * Returns warnings, or throws Failure if a WAL cannot be moved.
 * @param links connections that carry the nodes' target settings
 */
export async function checkWalMoves(
  before: readonly NodeAddress[],
  links: readonly NodeLink[],
): Promise<Warning[]> {
  const moving = links.filter(({ nodeAddress: { name, walDir } }) =>
    before.some((node) => node.name === name && node.walDir !== walDir),
  );
  const findings = (await runOnAllAgents(moving, checkWalDir)).flat();
  const failed = findings.filter(({ result }) => result === 'fail');
  if (failed.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'the new walDir is not usable',
      where: failed.map(({ node, message }) => `${node}: ${message}`),
      next: failed.flatMap(({ next }) => next ?? []).join('\n'),
    });
  return findings
    .filter(({ result }) => result === 'warn')
    .map(({ node, message }) => warning('requested', `${node}: ${message}`));
}
