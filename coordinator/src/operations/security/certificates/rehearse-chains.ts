/** Tests new certificates with real TLS handshakes on the nodes before the certificates are installed. */
import { mutualTlsRequestError } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { type IssuedNodeCertificates, linkForNode } from './issue-node-certificates.js';
import type { TrustedRoots } from './rehearse-locally.js';
import {
  chainRejectedFailure,
  currentTrustedRoots,
  rehearseClientChain,
  userSuppliedCaProblems,
} from './rehearse-locally.js';

/** Timeout for testing certificates on a node. The test may start up to three temporary etcd instances. */
const responseMsMax = 240_000;
const memberMsMax = 2_000;

interface ExtraTrust {
  /**
   * The root CAs in use before the rotation. If set, certificates are also tested against these roots, because
   * applications may not trust the new ones yet.
   */
  readonly previous?: TrustedRoots | undefined;
  /** If true, also test the certificates against the CAs currently loaded by each running member. */
  readonly running?: boolean;
}

/**
 * On each node, tests the new certificates against the current root CAs and any other CAs that the caller specifies.
 * Per-node errors are returned rather than thrown.
 */
export async function rehearseCertificatesOnNodes(
  { state, topology }: Cluster,
  issued: readonly IssuedNodeCertificates[],
  links: readonly NodeLink[],
  { previous, running = false }: ExtraTrust = {},
): Promise<{ readonly warnings: Warning[]; readonly rejected: readonly FailedAgent[] }> {
  const trusts = [await currentTrustedRoots(state), ...(previous === undefined ? [] : [previous])];
  const nodes = new Map(issued.map((node) => [linkForNode(node, links), node]));
  const { responded, unreachable } = await queryAgents(
    { links: [...nodes.keys()], failures: [] },
    async (link) => {
      const {
        certificates,
        nodeAddress: { name, address },
      } = nodes.get(link)!;
      const result = await link.call(
        'pki.rehearse',
        { certificates, trusts, running, address },
        responseMsMax,
      );
      if (result.kind === 'failed')
        throw chainRejectedFailure([
          ...result.problems.map((problem) => `${name}: ${problem}`),
          ...userSuppliedCaProblems(topology),
        ]);
      if (result.kind === 'served') return [];
      return [warning('unknown', `the certificates were not tested with etcd on ${name}: ${result.why}`)];
    },
  );
  return { warnings: responded.flatMap(({ value }) => value), rejected: unreachable };
}

/** Tests the new certificates and returns any warnings. Throws a Failure for the first node that rejects a certificate. */
export async function requireCertificatesAccepted(
  ...request: Parameters<typeof rehearseCertificatesOnNodes>
): Promise<Warning[]> {
  const { warnings, rejected } = await rehearseCertificatesOnNodes(...request);
  if (rejected[0] !== undefined) throw rejected[0].failure;
  return warnings;
}

/**
 * Tests the new operator certificate in `draft`. Throws Failure if OpenSSL rejects it. Also throws if the etcd members
 * accept the current certificate but reject the new one.
 */
export async function rehearseOperatorCertificate(
  { state, topology, nodeAddresses }: Cluster,
  draft: StateDir,
): Promise<void> {
  const [stored, next] = await Promise.all([readAdminCredentials(state), readAdminCredentials(draft)]);
  if (stored.cert === next.cert) return;
  await rehearseClientChain(await readAuthority(draft, 'etcd', new Date()), next);
  const rejections = (credentials: AdminCredentials) =>
    Promise.all(
      nodeAddresses.map(({ clientURL }) =>
        mutualTlsRequestError(`${clientURL}/version`, credentials, stored.ca, 5_000),
      ),
    );
  const found = await rejections(next);
  if (found.includes(undefined) || !(await rejections(stored)).includes(undefined)) return;
  throw chainRejectedFailure([
    `every member rejects the new operator certificate: ${found[0]}`,
    ...userSuppliedCaProblems(topology),
  ]);
}

/**
 * Checks that the members accept `credentials`, which can be stale if the state directory is out of date. Throws
 * Failure if the TLS handshake fails on more than half of the running members.
 */
export async function rehearseCredentialsOnMembers(
  members: readonly NodeAddress[],
  credentials: AdminCredentials,
): Promise<void> {
  const { endpoints } = await probeCluster(members, credentials, memberMsMax);
  const failures = endpoints.flatMap(({ name, tlsError }) =>
    tlsError === undefined ? [] : `${name}: ${tlsError}`,
  );
  const down = endpoints.filter(
    ({ health, tlsError }) =>
      health.kind === 'unhealthy' && health.error === 'unreachable' && tlsError === undefined,
  );
  if (failures.length > (members.length - down.length) / 2)
    throw chainRejectedFailure(failures, refusalAdvice.tlsFails());
}
