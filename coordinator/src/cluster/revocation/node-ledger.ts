/**
 * Keeps the ledger (the list of issued certificates) in sync with the nodes. Records any missing certificates and
 * revokes the certificates of removed hosts.
 */

import { isIssuedBy, readCertificate } from '@etcd-agent/pki';
import {
  type LedgerEntry,
  type RevocationListName,
  readLedger,
  recordCertificates,
  revokeLedgerEntries,
} from '../../store/ca/ledger/ledger.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import type { LedgerRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { collectAnswers } from '../agents/optional-query.js';
import type { NodeLink } from '../link/dial-node.js';
import { openCluster, readClusterRecord } from '../record/open-cluster.js';

type Installed = { readonly list: RevocationListName; readonly pem: string }[];

/** Whether the ledger lists both the node's server certificate and its agent's client certificate. */
export function isNodeInLedger({ certificates }: LedgerRecord, name: string): boolean {
  const entries = certificates.filter(({ node, list }) => node === name && list === 'etcd');
  return new Set(entries.map(({ publicKeySha256 }) => publicKeySha256)).size >= 2;
}

/**
 * Adds the nodes' installed certificates to the certificate ledger, skipping unreachable nodes. The ledger may lack
 * certificates that were issued before format 4 or from another copy of the state directory.
 */
export async function recordInstalledCertificates(
  state: StateDir,
  links: readonly NodeLink[],
): Promise<void> {
  const responded = await collectAnswers(links, 'the installed certificates', async (link) => {
    const verified: Installed = [];
    for (const { list, pem } of await installedOn(link)) {
      const { known } = await readAuthority(state, list, new Date(), true);
      if (isIssuedBy(pem, known) && !readCertificate(pem).isCA) verified.push({ list, pem });
    }
    return verified;
  });
  for (const { nodeAddress, value } of responded)
    await recordCertificates(state, { node: nodeAddress.name }, value);
}

/**
 * Revokes the certificates of nodes that have been removed from both the topology and the cluster record. This needs
 * only the state directory, so a later command can finish the revocation after an interrupted removal. Returns the
 * certificates that could not be revoked.
 */
export async function revokeRemovedNodeCertificates(state: StateDir): Promise<LedgerEntry[]> {
  const [record, { certificates, revoked }] = await Promise.all([
    readClusterRecord(state),
    readLedger(state),
  ]);
  if (record === undefined) return [];
  const isUnlisted = ({ node }: LedgerEntry) =>
    node !== null && !record.members.some(({ name }) => name === node);
  if (certificates.filter(isUnlisted).every(({ list, serial }) => revoked[list].includes(serial))) return [];
  const { nodeAddresses } = await openCluster(state.path);
  return revokeLedgerEntries(
    state,
    (entry) => isUnlisted(entry) && !nodeAddresses.some(({ name }) => name === entry.node),
  );
}

/** Call this only once the node has left etcd's member list, because it also revokes the peer certificate. */
export async function revokeNodeCertificates(state: StateDir, name: string): Promise<void> {
  await revokeLedgerEntries(state, ({ node }) => node === name);
}

/** Revokes the certificates that each node had before its host was reinstalled. */
export async function revokePreviousHostCertificates(
  state: StateDir,
  links: readonly NodeLink[],
): Promise<void> {
  const responded = await collectAnswers(links, 'the installed certificates', installedOn);
  for (const { nodeAddress, value } of responded) {
    const keys = value.map(({ pem }) => readCertificate(pem).publicKeySha256);
    if (keys.length > 0)
      await revokeLedgerEntries(
        state,
        ({ node, publicKeySha256 }) => node === nodeAddress.name && !keys.includes(publicKeySha256),
      );
  }
}

async function installedOn(link: NodeLink): Promise<Installed> {
  const { certificates } = await link.call('pki.installed', {});
  return certificateLedgerEntries(certificates ?? {});
}

export function certificateLedgerEntries(
  pems: Partial<Record<'etcd' | 'peer' | 'client', string | undefined>>,
): Installed {
  return (['etcd', 'peer', 'client'] as const).flatMap((name) => {
    const pem = pems[name];
    return pem === undefined ? [] : [{ list: name === 'peer' ? 'peer' : 'etcd', pem }];
  });
}
