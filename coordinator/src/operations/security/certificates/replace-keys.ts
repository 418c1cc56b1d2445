/** The steps of replacing a node's keys that `certs revoke` and `certs rotate-ca --stolen` share. */
import { certificateSha256, readCertificate, readCertificateRequest } from '@etcd-agent/pki';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import { matchesCertificatePin, type NodeLink } from '../../../cluster/link/dial-node.js';
import { readNodeRecord, saveNodeRecord } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { certificateLedgerEntries } from '../../../cluster/revocation/node-ledger.js';
import { issueAgentCertificate } from '../../../store/ca/issue.js';
import { type LedgerEntry, revokeLedgerEntries } from '../../../store/ca/ledger/ledger.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { NodeRecord } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { IssuedNodeCertificates } from './issue-node-certificates.js';

/** Publish the specs afterward: until then, the other agents accept the previous key instead of the new one. */
export async function replaceAgentKey({ state, topology }: Cluster, link: NodeLink): Promise<void> {
  const { nodeAddress } = link;
  const fail = (error: unknown) => Promise.reject(toNodeFailure(nodeAddress, error));
  await recordReplacedAgentKey(state, link);
  const record = (await readNodeRecord(state, nodeAddress.name))!;
  const { request } = await link.call('link.request', {}).catch(fail);
  const { publicKey } = await readCertificateRequest(request);
  const now = new Date();
  const authority = await readAuthority(state, 'agent', now);
  const certificate = await issueAgentCertificate(authority, topology.name, nodeAddress, publicKey, now);
  await saveNodeRecord(state, { ...record, nextCertificate: certificate });
  await link.call('link.renew', { certificate, agentCa: authority.trusted }).catch(fail);
  await saveNodeRecord(state, withCertificate(record, certificate));
}

/** Updates the node's record if a replacement was interrupted after the agent had switched keys. */
export async function recordReplacedAgentKey(state: StateDir, link: NodeLink): Promise<void> {
  const record = await readNodeRecord(state, link.nodeAddress.name);
  if (record?.nextCertificate === undefined) return;
  if (matchesCertificatePin(readCertificate(link.certificate), record.nextCertificate))
    await saveNodeRecord(state, withCertificate(record, record.nextCertificate));
}

/**
 * Revokes every recorded etcd certificate of `nodes`, except for the keys in `installed`. Returns the entries that
 * stay valid because their serial number is in use.
 */
export function revokeReplacedKeys(
  state: StateDir,
  nodes: readonly string[],
  installed: readonly IssuedNodeCertificates[],
): Promise<LedgerEntry[]> {
  const keys = installed
    .flatMap(({ certificates }) => certificateLedgerEntries(certificates))
    .map(({ pem }) => readCertificate(pem).publicKeySha256);
  return revokeLedgerEntries(
    state,
    ({ node, publicKeySha256 }) => node !== null && nodes.includes(node) && !keys.includes(publicKeySha256),
  );
}

function withCertificate({ name, enrolledAt }: NodeRecord, certificate: string): NodeRecord {
  return { name, enrolledAt, certificate, certificateSha256: certificateSha256(certificate) };
}
