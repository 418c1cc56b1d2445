/** Tests certificates and installs them on the nodes. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { certificateLedgerEntries } from '../../../cluster/revocation/node-ledger.js';
import { recordCertificates } from '../../../store/ca/ledger/ledger.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import {
  type IssuedNodeCertificates,
  linkForNode,
  readInstalledCertificates,
  settleCertificateRequests,
} from './issue-node-certificates.js';
import { requireCertificatesAccepted } from './rehearse-chains.js';

/** Timeout for installing certificates. It allows time for the agent to restart etcd if the CA has expired. */
const installMsMax = 120_000;

/** Tests and installs certificates in one step. Used by commands that change nodes but leave the CAs unchanged. */
export async function rehearseAndInstallCertificates(
  cluster: Cluster,
  issued: readonly IssuedNodeCertificates[],
  links: readonly NodeLink[],
): Promise<void> {
  await requireCertificatesAccepted(cluster, issued, links);
  await installCertificatesSequentially(cluster.state, issued, links);
}

/**
 * Installs certificates on one node at a time. If the node's member is running, checks that it still works before
 * moving on. Throws Failure at the first error. If `rollBack` is true, the failed node reverts to its previous files.
 */
export async function installCertificatesSequentially(
  state: StateDir,
  issued: readonly IssuedNodeCertificates[],
  links: readonly NodeLink[],
  rollBack = true,
): Promise<void> {
  for (const [at, node] of issued.entries()) {
    await recordInLedger(state, node, linkForNode(node, links));
    await install(node, linkForNode(node, links), rollBack, issued.slice(at + 1));
  }
}

/**
 * Installs certificates on all nodes at once if none has a member that could fail, and otherwise on one node at a time.
 * Throws the Failure of the first node that fails.
 */
export async function installBootstrapCertificates(
  state: StateDir,
  issued: readonly IssuedNodeCertificates[],
  links: readonly NodeLink[],
): Promise<void> {
  if (links.some(({ hello }) => hello.generation > 0))
    return installCertificatesSequentially(state, issued, links);
  for (const node of issued) await recordInLedger(state, node, linkForNode(node, links));
  await settleCertificateRequests(issued.map((node) => install(node, linkForNode(node, links), true, [])));
}

async function recordInLedger(
  state: StateDir,
  { certificates, nodeAddress }: IssuedNodeCertificates,
  link: NodeLink,
): Promise<void> {
  await recordCertificates(
    state,
    { node: nodeAddress.name },
    [await readInstalledCertificates(link), certificates].flatMap((each) =>
      certificateLedgerEntries(each ?? {}),
    ),
  );
}

/** @param later the nodes that are left unchanged if this one fails */
async function install(
  { certificates, nodeAddress }: IssuedNodeCertificates,
  link: NodeLink,
  rollBack: boolean,
  later: readonly IssuedNodeCertificates[],
): Promise<void> {
  const { problem } = await link
    .call('pki.replace', { certificates, rollBack }, installMsMax)
    .catch((error: unknown) => {
      throw toNodeFailure(nodeAddress, error);
    });
  if (problem !== null)
    throw new Failure({
      exit: 'degraded',
      what: `${nodeAddress.name} failed with its new certificates${rollBack ? ' and was rolled back' : ''}${later.length > 0 ? '; the remaining nodes were not updated' : ''}`,
      where: [problem],
      ...refusalAdvice.onlyWhenHealthy(),
    });
}
