/** Renews the CA, operator and coordinator certificates in the state directory, keeping their keys. */
import { X509Certificate } from 'node:crypto';
import {
  certificateSha256,
  generateKey,
  parseExpiry,
  readCertificate,
  renewAuthority,
  splitCertificates,
} from '@etcd-agent/pki';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { createOperatorCsr, linkKeyRequest, publicKeyOf } from '../../../store/ca/authority.js';
import {
  agentCaExpiry,
  issueCoordinatorCertificate,
  issueOperatorCertificate,
  linkCertificateExpiry,
} from '../../../store/ca/issue.js';
import { type CertificateRow, certificateRowOf } from '../../../store/ca/ledger/certificate-row.js';
import { assertNotRevoked, recordCertificates, revokedSerialIn } from '../../../store/ca/ledger/ledger.js';
import { isOwnCa } from '../../../store/ca/own-ca.js';
import type {
  AuthorityName,
  AuthorityState,
  PresentedCertificate,
  RenewalInputs,
  RenewalPlan,
} from '../../../store/ca/plan/renewal.js';
import { readAuthority, saveCaBundle, withCurrentChain } from '../../../store/ca/signing-authority.js';
import { StateDir } from '../../../store/state/state-dir.js';

type LocalCluster = Pick<Cluster, 'state' | 'topology'>;

const operatorFile = ['admin', 'etcd-client.pem'] as const;
const coordinatorFile = ['link', 'coordinator.pem'] as const;

export async function localCertificateFacts(
  { state, topology }: LocalCluster,
  now: Date,
): Promise<Omit<RenewalInputs, 'nodes'>> {
  const { leaf } = topology.pkiSettings;
  const factsOf = async (name: AuthorityName): Promise<AuthorityState> => {
    const { certificate, known, trusted, chain } = await readAuthority(state, name, now, true);
    const isOwn = await isOwnCa(state, certificate);
    const signsForMs = parseExpiry(name === 'agent' ? linkCertificateExpiry : leaf.expiry);
    const [first, ...others] = [trusted, known].flatMap(splitCertificates).map(certificateSha256);
    return {
      life: readCertificate(trusted),
      known: [first!, ...others],
      follower: chain === '' ? undefined : certificateSha256(chain),
      // The coordinator never renews a user-supplied CA.
      signsForMs: isOwn ? -Infinity : signsForMs,
    };
  };
  const [etcd, peer, agent] = await Promise.all([factsOf('etcd'), factsOf('peer'), factsOf('agent')]);
  return {
    authorities: { etcd, peer, agent },
    operator: presentedCertificateIn((await state.text(...operatorFile))!),
    coordinator: readCertificate((await state.text(...coordinatorFile))!),
  };
}

/**
 * Renews the certificates in the state directory and returns them. The CAs are renewed first, because they sign the
 * other certificates.
 */
export async function renewLocalCertificates(
  { state, topology }: LocalCluster,
  plan: Pick<RenewalPlan, 'authorities' | 'operator' | 'coordinator'>,
  now: Date,
): Promise<CertificateRow[]> {
  const { name: cluster, pkiSettings } = topology;
  const rows: CertificateRow[] = [];
  const row = (name: string, pem: string) => rows.push(certificateRowOf('coordinator', name, pem));
  for (const name of plan.authorities) {
    const previous = await readAuthority(state, name, now, true);
    const renewed = await renewAuthority(
      previous,
      name === 'agent' ? agentCaExpiry : pkiSettings.ca.expiry,
      now,
    );
    // Keep the previous CAs in the bundle.
    const others = splitCertificates(previous.known).slice(1);
    await saveCaBundle(state, name, [renewed.certificate, ...others].join(''));
    row(`${name} CA`, renewed.certificate);
  }
  if (plan.operator) {
    const authority = await readAuthority(state, 'etcd', now);
    const request = await createOperatorCsr((await state.text('admin', 'etcd-client-key.pem'))!, pkiSettings);
    const certificate = await issueOperatorCertificate(
      authority,
      pkiSettings,
      { name: 'operator', request },
      now,
    );
    await assertNotRevoked(state, 'etcd', certificate, 'the operator');
    await keepOperator(state, certificate);
    row('operator', certificate);
  }
  if (plan.coordinator) {
    const authority = await readAuthority(state, 'agent', now);
    const key = certificatePublicKey((await state.text(...coordinatorFile))!);
    const certificate = await issueCoordinatorCertificate(authority, cluster, key, now);
    await state.write(certificate, ...coordinatorFile);
    row('coordinator', certificate);
  }
  return rows;
}

/**
 * Saves the renewed operator certificate. If the existing certificate has been revoked, generates a new key and
 * certificate instead. This can happen if the state directory was imported from an old export.
 */
export async function storeRenewedOperatorCertificate(
  { state, topology }: LocalCluster,
  certificate: string,
): Promise<void> {
  const revoked = await revokedSerialIn(state, 'etcd', (await state.text(...operatorFile))!);
  if (revoked === undefined) return keepOperator(state, certificate);
  const draft = state.draft();
  await replaceOperatorKey({ state: draft, topology });
  await draft.commit();
}

async function keepOperator(state: StateDir, certificate: string): Promise<void> {
  const both = [(await state.text(...operatorFile))!, certificate];
  await recordCertificates(
    state,
    'operator',
    both.map((pem) => ({ list: 'etcd', pem })),
  );
  await state.write(certificate, ...operatorFile);
}

/** Updates the operator and coordinator certificates to match the current CAs. */
export async function syncLocalCertificates(cluster: LocalCluster): Promise<void> {
  const { state } = cluster;
  const now = new Date();
  const needsNew = async (name: AuthorityName, file: readonly string[]) => {
    const kept = withCurrentChain((await state.text(...file))!, await readAuthority(state, name, now));
    if (kept !== undefined) await state.write(kept, ...file);
    return kept === undefined;
  };
  await renewLocalCertificates(
    cluster,
    {
      authorities: [],
      operator: await needsNew('etcd', operatorFile),
      coordinator: await needsNew('agent', coordinatorFile),
    },
    now,
  );
}

/**
 * Replaces the operator's key and certificate. `cluster.state` must be a `StateDraft`, so that the two files are
 * committed together.
 */
export async function replaceOperatorKey(cluster: LocalCluster): Promise<void> {
  const { state, topology } = cluster;
  const pendingFile = ['admin', 'etcd-client-next-key.pem'];
  const key = (await state.text(...pendingFile)) ?? (await generateKey(topology.pkiSettings.leaf.key));
  const { signer } = await readAuthority(state, 'etcd', new Date());
  // With manual signing, write the key to disk immediately, because a later run needs it once the CSR is signed.
  if (signer !== undefined && 'requests' in signer)
    await (await StateDir.open(state.path)).write(key, ...pendingFile);
  await state.remove(...pendingFile);
  await state.write(key, 'admin', 'etcd-client-key.pem');
  await renewLocalCertificates(cluster, { authorities: [], operator: true, coordinator: false }, new Date());
}

/** Replaces the key and certificate that the coordinator uses to connect to agents. `state` must be a `StateDraft`. */
export async function replaceCoordinatorKey({ state, topology }: LocalCluster): Promise<void> {
  const now = new Date();
  const key = await generateKey(linkKeyRequest);
  const authority = await readAuthority(state, 'agent', now);
  await state.write(key, 'link', 'coordinator-key.pem');
  await state.write(
    await issueCoordinatorCertificate(authority, topology.name, await publicKeyOf(key), now),
    ...coordinatorFile,
  );
}

function presentedCertificateIn(text: string): PresentedCertificate {
  const [leaf, follower] = splitCertificates(text);
  return {
    ...readCertificate(leaf!),
    follower: follower === undefined ? undefined : certificateSha256(follower),
  };
}

export function certificatePublicKey(certificate: string): string {
  return new X509Certificate(certificate).publicKey.export({ type: 'spki', format: 'pem' }).toString();
}
