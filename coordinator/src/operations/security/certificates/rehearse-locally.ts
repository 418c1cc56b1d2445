/** Tests certificate chains with OpenSSL handshakes on the coordinator host. No agent is required. */
import { authorityProblems, chainToRoot, createCsr, generateKey, readCertificate } from '@etcd-agent/pki';
import type { TlsIdentity, TlsRole } from '@etcd-agent/platform';
import { opensslHandshakeError } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { linkKeyRequest } from '../../../store/ca/authority.js';
import { issueMemberCertificate } from '../../../store/ca/issue.js';
import type { SigningAuthority } from '../../../store/ca/signing-authority.js';
import { readAuthority, rootCertificateOf } from '../../../store/ca/signing-authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { Topology } from '../../../store/topology/read.js';

/** The trusted root certificates: one for client connections and one for peer connections. */
export type TrustedRoots = Readonly<Record<'etcd' | 'peer', string>>;

export async function currentTrustedRoots(state: StateDir): Promise<TrustedRoots> {
  const root = async (name: keyof TrustedRoots) =>
    rootCertificateOf((await readAuthority(state, name, new Date())).known);
  return { etcd: await root('etcd'), peer: await root('peer') };
}

/**
 * Issues test certificates for each node using a throwaway key, and returns the first OpenSSL verification error, if
 * any. Skips CAs with an external signer.
 */
export async function findChainVerificationError(
  { state, topology }: Pick<Cluster, 'state' | 'topology'>,
  trust: TrustedRoots,
): Promise<string | undefined> {
  const now = new Date();
  const key = await generateKey(linkKeyRequest);
  const request = await createCsr({ key, subject: { CN: 'rehearsal', names: [] } });
  for (const purpose of ['etcd', 'peer'] as const) {
    const authority = await readAuthority(state, purpose, now);
    if (authority.signer !== undefined) continue;
    for (const node of nodeAddressesOf(topology)) {
      const cert = await issueMemberCertificate(
        authority,
        topology.pkiSettings,
        { node, purpose, request },
        now,
      );
      for (const role of ['server', 'client'] as const) {
        const why = await rejection({ cert, key }, role, trust[purpose]);
        if (why !== undefined) return `${node.name}: ${why}`;
      }
    }
  }
  return undefined;
}

/** Throws Failure if OpenSSL rejects this client certificate. */
export async function rehearseClientChain({ known }: SigningAuthority, identity: TlsIdentity): Promise<void> {
  const why = await rejection(identity, 'client', rootCertificateOf(known));
  if (why !== undefined) throw chainRejectedFailure([why, ...caNotes(known)]);
}

export function chainRejectedFailure(where: readonly string[], advice = refusalAdvice.unusableCa()): Failure {
  return new Failure({
    exit: 'refused',
    what: 'the new certificates failed a pre-installation test',
    where,
    ...advice,
  });
}

/**
 * Lists problems found in the user-supplied CAs, with a fix for each. These problems may explain why a certificate was
 * rejected.
 */
export function userSuppliedCaProblems({ pkiSettings: { own = {} } }: Topology): string[] {
  return [...new Set(Object.values(own).flatMap(({ certificates }) => caNotes(certificates)))];
}

function caNotes(bundle: string): string[] {
  return authorityProblems(chainToRoot(bundle).join(''), new Date()).map(
    ({ problem, remedy }) => `${problem}; ${remedy}`,
  );
}

async function rejection(identity: TlsIdentity, role: TlsRole, root: string): Promise<string | undefined> {
  const why = await opensslHandshakeError(identity, role, root);
  if (why === undefined) return undefined;
  const { subject, issuerCN, dns, ips } = readCertificate(identity.cert);
  const names = [subject.CN, ...dns, ...ips].join(', ');
  return `OpenSSL rejects the ${role} certificate (${names}) issued by ${JSON.stringify(issuerCN)} under the root ${JSON.stringify(readCertificate(root).subject.CN)}: ${why}`;
}
