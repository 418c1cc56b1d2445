/**
 * Carries a preflight out: facts of all nodes at once, then every node tries every other one's three doors at once, then
 * the temporary listeners go.
 */
import { randomBytes } from 'node:crypto';
import type { ProbeTarget } from '@etcd-agent/protocol';
import type { Topology } from '../../store/topology/read.js';
import { nodeFailure } from '../link/dial-error.js';
import type { NodeLink } from '../link/dial-node.js';
import type { NodeReport } from './findings.js';

/** Rejects with a Failure of the first node that did not answer. */
export async function runPreflight(
  links: readonly NodeLink[],
  { snapshots: settings, etcd: { options } }: Pick<Topology, 'snapshots' | 'etcd'>,
): Promise<NodeReport[]> {
  const nonce = randomBytes(16).toString('hex');
  const dir = settings?.dir;
  const snapshots = dir === undefined ? {} : { dir };
  try {
    const facts = await Promise.all(
      links.map((link) => {
        const { nodeAddress } = link;
        return named(link, () =>
          link.call('preflight.begin', {
            dataDir: nodeAddress.dataDir,
            client: { host: nodeAddress.address, port: nodeAddress.clientPort },
            peer: { host: nodeAddress.address, port: nodeAddress.peerPort },
            nonce,
            ...(settings === undefined ? {} : { snapshots }),
          }),
        );
      }),
    );
    const probes = await Promise.all(
      links.map((link) =>
        named(link, () => link.call('preflight.probe', { nonce, targets: targetsOf(link, links) })),
      ),
    );
    // A missing etcd has a check of its own.
    const tried = await Promise.all(
      links.map(async (link, index) =>
        options === undefined || facts[index]!.etcd.kind !== 'found'
          ? []
          : (await named(link, () => link.call('etcd.tryOptions', { options }))).problems,
      ),
    );
    return links.map((link, index) => ({
      nodeAddress: link.nodeAddress,
      facts: facts[index]!,
      probes: probes[index]!.results,
      clock: link.clock,
      optionProblems: tried[index]!,
    }));
  } finally {
    // A node that is gone has no listeners either.
    await Promise.allSettled(links.map((link) => link.call('preflight.end', {})));
  }
}

async function named<T>(link: NodeLink, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    throw nodeFailure(link.nodeAddress, error);
  }
}

function targetsOf(link: NodeLink, links: readonly NodeLink[]): ProbeTarget[] {
  return links
    .filter((other) => other !== link)
    .flatMap(({ nodeAddress }) => [
      {
        node: nodeAddress.name,
        door: 'agent' as const,
        endpoint: { host: nodeAddress.address, port: nodeAddress.agentPort },
      },
      {
        node: nodeAddress.name,
        door: 'client' as const,
        endpoint: { host: nodeAddress.address, port: nodeAddress.clientPort },
      },
      {
        node: nodeAddress.name,
        door: 'peer' as const,
        endpoint: { host: nodeAddress.address, port: nodeAddress.peerPort },
      },
    ]);
}
