/** Stores the CAs of an adopted cluster in one commit, and certifies the nodes. Safe to repeat. */
import { type Authority, chainToRoot } from '@etcd-agent/pki';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { saveAdoptedPki } from '../../../store/ca/adopted.js';
import { type LedgerEntry, updateLedger } from '../../../store/ca/ledger/ledger.js';
import { markOwnCa } from '../../../store/ca/own-ca.js';
import { caKeyId, readAuthority, saveAuthority, saveCaBundle } from '../../../store/ca/signing-authority.js';
import {
  type IssuedNodeCertificates,
  issueCertificatesForNodes,
} from '../../security/certificates/issue-node-certificates.js';
import { syncLocalCertificates } from '../../security/certificates/renew-local.js';
import { existingMemberOf } from './observe-pki.js';
import type { AdoptedPkiPlan } from './plan/pki-facts.js';

export async function storeAdoptedPki(
  { state, topology }: Pick<Cluster, 'state' | 'topology'>,
  { caKey, record }: AdoptedPkiPlan,
  links: readonly NodeLink[],
): Promise<void> {
  const draft = state.draft();
  const isStored = async (chain: string) =>
    caKeyId((await readAuthority(state, 'etcd', new Date())).certificate) === caKeyId(chain);
  if (caKey !== undefined && !(await isStored(caKey.chain))) {
    await saveAuthority(draft, 'etcd', await fetchAuthority(caKey, links), '');
    await markOwnCa(draft, caKey.chain);
  }
  for (const name of ['etcd', 'peer'] as const) {
    const { known } = await readAuthority(draft, name, new Date());
    await saveCaBundle(draft, name, [...chainToRoot(known), ...record.previous[name]].join(''));
  }
  await saveAdoptedPki(draft, record);
  // A serial number in the ledger is in use, so no other certificate with that number can be revoked.
  await updateLedger(draft, ({ certificates }) => ({
    certificates: [...certificates.filter(({ node }) => node === null), ...ledgerEntriesOf(record)],
  }));
  await syncLocalCertificates({ state: draft, topology });
  await draft.commit();
}

function ledgerEntriesOf({ nodes }: AdoptedPkiPlan['record']): LedgerEntry[] {
  return nodes.flatMap((entry) =>
    (['etcd', 'peer'] as const).flatMap((list) => {
      if (entry[list] === undefined) return [];
      const { serials, publicKeySha256, notAfter } = entry[list];
      return [
        { node: entry.node, list, serial: serials[0]!, chain: serials.slice(1), publicKeySha256, notAfter },
      ];
    }),
  );
}

async function fetchAuthority(
  { node, chain }: NonNullable<AdoptedPkiPlan['caKey']>,
  links: readonly NodeLink[],
): Promise<Authority> {
  const link = links.find(({ nodeAddress }) => nodeAddress.name === node)!;
  try {
    const { key } = await link.call('pki.caKey', {
      member: existingMemberOf(link),
      publicKeySha256: caKeyId(chain),
    });
    return { certificate: chain, key };
  } catch (error) {
    throw toNodeFailure(link.nodeAddress, error);
  }
}

/**
 * Has the agent import the keys of the etcd that still runs, and issues the certificates that the node lacks. Writes
 * nothing on the host outside the agent's state directory.
 */
export async function issueTakeoverCertificates(
  cluster: Cluster,
  link: NodeLink,
): Promise<IssuedNodeCertificates['certificates']> {
  const { etcd, peer } = await link.call('pki.import', existingMemberOf(link)).catch((error: unknown) => {
    throw toNodeFailure(link.nodeAddress, error);
  });
  const kept = { etcd: etcd?.chain, peer: peer?.chain };
  const [issued] = await issueCertificatesForNodes(cluster, [link], { note: () => {} }, { keep: kept });
  return issued!.certificates;
}
