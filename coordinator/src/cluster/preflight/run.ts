/**
 * Runs the preflight checks. Facts are gathered from all nodes in parallel. Each node then probes the other nodes'
 * agent, client and peer ports. Finally, the temporary listeners used for the probes are closed.
 */

import { randomBytes } from 'node:crypto';
import { type KeyRequest, readCertificate } from '@etcd-agent/pki';
import type { HostSecurityFacts, HostSecurityQuery, ProbeTarget } from '@etcd-agent/protocol';
import { retainedCertificateAddresses } from '../../store/ca/ledger/retained-addresses.js';
import { bindAddress } from '../../store/topology/addresses.js';
import type { Topology } from '../../store/topology/read.js';
import { isUploadedSource } from '../../store/topology/schema/install-settings.js';
import { runOnAgent } from '../agents/query-agents.js';
import { withProbeListeners } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import { checkSourceAddress } from './check-network.js';
import type { PreflightReport } from './findings.js';
import { resolveNodeHostnames } from './resolve-names.js';
import { checkWalDir } from './wal-dir.js';

/** Collects a preflight report from each node. Throws Failure on the first error. */
export async function runPreflight(
  links: readonly NodeLink[],
  {
    snapshots: settings,
    etcd: { options, install, quotaBackendBytes },
    pkiSettings,
  }: Pick<Topology, 'snapshots' | 'etcd' | 'pkiSettings'>,
): Promise<PreflightReport[]> {
  const nonce = randomBytes(16).toString('hex');
  const dir = settings?.dir;
  const snapshots = dir === undefined ? {} : { dir };
  return withProbeListeners(links, async () => {
    const facts = await Promise.all(
      links.map((link) => {
        const { nodeAddress } = link;
        return runOnAgent(link, () =>
          link.call('preflight.begin', {
            dataDir: nodeAddress.dataDir,
            client: { host: bindAddress(nodeAddress.address), port: nodeAddress.clientPort },
            peer: { host: bindAddress(nodeAddress.peerAddress), port: nodeAddress.peerPort },
            nonce,
            // For 0.6.0: its agents spare the ports only on request. Stop sending the flag afterward.
            sparesMemberPorts: true,
            ...(settings === undefined ? {} : { snapshots }),
          }),
        );
      }),
    );
    const probes = await Promise.all(
      links.map((link) =>
        runOnAgent(link, () => link.call('preflight.probe', { nonce, targets: targetsOf(link, links) })),
      ),
    );
    // Test `etcd.options` only on nodes that have an etcd binary. A missing binary is reported by a separate check.
    const optionResults = await Promise.all(
      links.map(async (link, index) =>
        options === undefined || facts[index]!.etcd.kind !== 'found'
          ? []
          : (await runOnAgent(link, () => link.call('etcd.tryOptions', { options }))).problems,
      ),
    );
    const lookups = await resolveNodeHostnames(links);
    const wal = await Promise.all(links.map((link) => runOnAgent(link, () => checkWalDir(link))));
    const security = await Promise.all(
      links.map((link) => runOnAgent(link, () => queryHostSecurity(link, links, isUploadedSource(install)))),
    );
    const reports = links.map((link, index) => ({
      nodeAddress: link.nodeAddress,
      facts: facts[index]!,
      probes: probes[index]!.results,
      quotaBackendBytes,
      dns: lookups[index],
      clock: link.clock,
      security: security[index]!,
      optionProblems: optionResults[index]!,
      wal: wal[index]!,
    }));
    return await Promise.all(reports.map((report) => withKeptAddresses(report, links, pkiSettings.leaf.key)));
  });
}

/**
 * Adds the node's previous addresses to its preflight report, provided that its certificate still lists them. This lets
 * the source address check pass if the member still connects to its peers from an old address.
 */
async function withKeptAddresses(
  report: PreflightReport,
  links: readonly NodeLink[],
  key: KeyRequest,
): Promise<PreflightReport> {
  const { nodeAddress, facts } = report;
  if (facts.dataDir.kind !== 'ours' || checkSourceAddress(report).result === 'ok') return report;
  const link = links.find((each) => each.nodeAddress === nodeAddress)!;
  const { present } = await runOnAgent(link, () => link.call('pki.request', { key }));
  if (present === undefined) return report;
  const all = links.map((each) => each.nodeAddress);
  const kept = retainedCertificateAddresses(
    nodeAddress,
    all,
    readCertificate(present.peer),
    present.addresses,
  );
  return { ...report, nodeAddress: { ...nodeAddress, ips: [...nodeAddress.ips, ...kept] } };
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
        endpoint: { host: nodeAddress.peerAddress, port: nodeAddress.peerPort },
      },
    ]);
}

/** Longer than the agent's own timeouts for the host's tools, so that a stuck tool produces a finding. */
const queryMsMax = 150_000;

export function queryHostSecurity(
  link: NodeLink,
  links: readonly NodeLink[],
  uploadsEtcd: boolean,
): Promise<HostSecurityFacts> {
  const { address, peerAddress, agentPort, clientPort, peerPort, dataDir, walDir } = link.nodeAddress;
  const others = links.filter((other) => other !== link).map(({ nodeAddress }) => nodeAddress);
  const sources = others.map((other) => other.address);
  const query: HostSecurityQuery = {
    dataDir,
    ...(walDir === undefined ? {} : { walDir }),
    uploadsEtcd,
    listeners: [
      { door: 'agent', host: address, port: agentPort, sources },
      { door: 'client', host: address, port: clientPort, sources },
      {
        door: 'peer',
        host: peerAddress,
        port: peerPort,
        sources: others.map((other) => other.peerAddress),
      },
    ],
  };
  return link.call('preflight.security', query, queryMsMax);
}
