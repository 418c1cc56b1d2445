/** Validates and renews the certificate that the agent presents to coordinators and peers. */
import { createCsr, keyMatches, readCertificate, verifyChain } from '@etcd-agent/pki';
import { Fault, identityFromUris } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import type { StoredIdentity } from '../host/state/store.js';
import { offeredKeyOf, offerKey, withdrawOffer } from './offered-keys.js';

/** Returns a CSR for a key that `renewIdentity` accepts in place of the current one. */
export async function requestNewIdentityKey(host: AgentHost, { node }: StoredIdentity): Promise<string> {
  const key = await offerKey(host, 'agent', { algo: 'ecdsa', size: 256 });
  return createCsr({ key, subject: { CN: node, names: [] } });
}

/** Returns the reason the agent cannot use this certificate, or undefined if the certificate is valid. */
export function agentCertificateProblem({
  certificate,
  agentCa: authority,
  cluster,
  node,
  key,
  now,
}: Omit<StoredIdentity, 'tokenId'> & { readonly now: Date }): string | undefined {
  const verdict = verifyChain({ leaf: certificate, authority, now, usage: 'server auth' });
  if (!verdict.ok) return `the certificate is not usable: ${verdict.message}`;
  const named = identityFromUris(verdict.certificate.uris);
  if (named?.role !== 'agent' || named.cluster !== cluster || named.name !== node)
    return 'the certificate is for another node';
  return keyMatches(certificate, key) ? undefined : 'the certificate does not match the private key';
}

/**
 * Stores the agent's renewed certificate. The certificate must match this agent's key and node, be currently valid, and
 * come from a trusted CA. Throws a Fault otherwise. To be trusted, a new CA must be a renewal of the current CA or be
 * cross-signed by it.
 */
export async function renewIdentity(
  host: AgentHost,
  identity: StoredIdentity,
  given: Pick<StoredIdentity, 'certificate' | 'agentCa'>,
): Promise<StoredIdentity> {
  const renewed = { ...identity, ...given, key: offeredKeyOf(host, given.certificate) ?? identity.key };
  const now = host.clock.now();
  const keyOf = (pem: string) => readCertificate(pem).publicKeySha256;
  const isKnown =
    keyOf(given.agentCa) === keyOf(identity.agentCa) ||
    agentCertificateProblem({ ...renewed, agentCa: identity.agentCa, now }) === undefined;
  const problem = isKnown
    ? agentCertificateProblem({ ...renewed, now })
    : 'the key of the new agent CA does not match the CA that this agent trusts';
  if (problem !== undefined) throw new Fault('refused', problem);
  withdrawOffer(host, renewed.key);
  await host.store.saveIdentity(renewed);
  return renewed;
}
