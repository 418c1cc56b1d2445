/** Verifies that new addresses and ports are usable on the target hosts. */
import { randomBytes } from 'node:crypto';
import type { ProbeResult, ProbeTarget } from '@etcd-agent/protocol';
import { runOnAllAgents, withProbeListeners } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { PreflightReport } from '../../cluster/preflight/findings.js';
import { etcdSettingsOf } from '../../cluster/specs/plan/tuning.js';
import type { Topology } from '../../store/topology/read.js';
import { etcdTuningOf } from '../../store/topology/schema/etcd-settings.js';

/** Maximum number of connectivity probes. A probe is retried because it can time out on an overloaded host. */
const probesMax = 3;

export interface HostConnectivityFindings {
  readonly unbindable: readonly { readonly node: string; readonly problem: string }[];
  readonly unreachable: readonly string[];
  /** The results of each node's probes of the new peer addresses. */
  readonly sources: readonly Pick<PreflightReport, 'nodeAddress' | 'probes'>[];
  readonly databases: readonly { readonly node: string; readonly bytes: number }[];
}

/**
 * Checks that the nodes in `links` can listen on their new addresses and that the nodes in `peers` can reach them.
 * The peer ports of the nodes in `alsoProbed` are probed only to learn the source addresses.
 */
export async function checkHostConnectivity(
  links: readonly NodeLink[],
  peers: readonly NodeLink[],
  { etcd }: Topology,
  alsoProbed: readonly string[] = [],
): Promise<HostConnectivityFindings> {
  const nonce = randomBytes(16).toString('hex');
  return withProbeListeners(links, async () => {
    const checks = await runOnAllAgents(links, async ({ call, nodeAddress }) => {
      const settings = etcdSettingsOf(etcdTuningOf({ etcd }), nodeAddress);
      return { ...nodeAddress, ...(await call('rehearsal.checkHost', { settings, nonce })) };
    });
    const targets = checks
      .filter(({ name, awaitsProbe }) => awaitsProbe || alsoProbed.includes(name))
      .map(
        ({ name, peerAddress, peerPort }): ProbeTarget => ({
          node: name,
          door: 'peer',
          endpoint: { host: peerAddress, port: peerPort },
        }),
      );
    const sources = await runOnAllAgents(peers, async (peer) => ({
      nodeAddress: peer.nodeAddress,
      probes: await probe(peer, nonce, targets),
    }));
    return {
      unbindable: checks.flatMap(({ name, problems }) =>
        problems.map((problem) => ({ node: name, problem })),
      ),
      unreachable: sources.flatMap(({ nodeAddress: { name }, probes }) =>
        probes.flatMap(({ target: { node, endpoint }, outcome }) =>
          outcome.kind === 'failed' && checks.some((each) => each.name === node && each.awaitsProbe)
            ? [`${name}: cannot reach ${node} at ${endpoint.host} port ${endpoint.port}: ${outcome.why}`]
            : [],
        ),
      ),
      sources,
      databases: checks.flatMap(({ name, databaseBytes: bytes }) =>
        bytes === null ? [] : [{ node: name, bytes }],
      ),
    };
  });
}

async function probe(
  { call, nodeAddress: { name } }: NodeLink,
  nonce: string,
  all: readonly ProbeTarget[],
): Promise<readonly ProbeResult[]> {
  const targets = all.filter(({ node }) => node !== name);
  if (targets.length === 0) return [];
  for (let probes = 1; ; probes++) {
    const { results } = await call('preflight.probe', { nonce, targets });
    if (results.every(({ outcome }) => outcome.kind !== 'failed') || probes === probesMax) return results;
  }
}
