/** Decides which certificates of an adopted node must stay, and which of their names a new certificate inherits. */
import { chainToRoot, coversHost, hostProblems, isIssuedBy, splitCertificates } from '@etcd-agent/pki';
import { nextStep } from '../../../../base/advice/next-step.js';
import { refusalAdvice, removeSettingAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import type { AdoptedPki } from '../../../../store/ca/adopted.js';
import type { AddressMove } from '../../../../store/topology/changes/address-moves.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { Topology } from '../../../../store/topology/read.js';

/** Certificate chains to install instead of newly issued ones. */
export type RetainedCertificateChains = Readonly<Partial<Record<'etcd' | 'peer', string | undefined>>>;

/** Whether a client that trusts the issuer of `chain` also accepts certificates from the signing CA of `known`. */
export function isCertificateReplaceable(chain: string, known: string): boolean {
  const path = chainToRoot(known).join('');
  const all = splitCertificates(chain + known);
  const issuers = [all[0]!];
  for (const certificate of issuers) {
    if (isIssuedBy(certificate, path)) return true;
    issuers.push(...all.filter((each) => !issuers.includes(each) && isIssuedBy(certificate, each)));
  }
  return false;
}

/**
 * Returns the installed server certificate if applications might reject its replacement. Throws Failure if it must stay
 * but is not valid for the node's address.
 */
export function retainedServerCertificate(
  installed: string | undefined,
  known: string,
  { name, address }: NodeAddress,
): RetainedCertificateChains {
  if (installed === undefined || isCertificateReplaceable(installed, known)) return {};
  requireHosts(installed, name, [address]);
  return { etcd: installed };
}

/** Throws Failure if a node gets a name or an address that its kept server certificate lacks. */
export function requireNamesInRetainedCertificate(
  chain: string,
  { before, after }: Pick<AddressMove, 'before' | 'after'>,
): void {
  const hostsOf = ({ address, dns, ips }: NodeAddress) => [address, ...dns, ...ips];
  requireHosts(
    chain,
    after.name,
    hostsOf(after).filter((host) => !hostsOf(before).includes(host)),
  );
}

function requireHosts(chain: string, node: string, hosts: readonly string[]): void {
  const missing = hosts.filter((host) => !coversHost(chain, host));
  if (missing.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `the server certificate of ${node} is not valid for ${missing.join(', ')}, and the key of its CA is not available`,
    ...refusalAdvice.keptWithoutKey(),
  });
}

/** Adds the names of the adopted server certificate. The names of other nodes stay only until hardening. */
export function withAdoptedCertificateNames(
  node: NodeAddress,
  { pki }: Pick<Topology, 'pki'>,
  adopted: AdoptedPki | undefined,
): NodeAddress {
  const entry = adopted?.nodes.find((each) => each.node === node.name);
  if (entry === undefined) return node;
  const names = pki.adopted?.keepCertificates ? entry.allHosts : entry.hosts;
  return { ...node, dns: [...node.dns, ...names.filter((name) => hostProblems([name]).length === 0)] };
}

/** A rotation replaces every certificate and finally drops every other CA, which would bypass the hardening steps. */
export function refuseAdoptedRotation(topology: Pick<Topology, 'pki'>, authorities: readonly string[]): void {
  if (hasAdoptedSettings(topology) && authorities.some((name) => name !== 'agent'))
    throw new Failure({
      exit: 'refused',
      what: 'the etcd and peer CAs cannot be rotated while pki.adopted is set',
      next: `${coordinator()} status   # lists the hardening steps\n${removeSettingAdvice('pki.adopted')}`,
    });
}

export function refuseAdoptedBootstrap(topology: Pick<Topology, 'pki'>): void {
  if (hasAdoptedSettings(topology))
    throw new Failure({
      exit: 'refused',
      what: 'the topology sets pki.adopted, but this cluster was not adopted',
      ...refusalAdvice.removeSetting({ setting: 'pki.adopted' }),
    });
}

function hasAdoptedSettings({ pki }: Pick<Topology, 'pki'>): boolean {
  return Object.values(pki.adopted ?? {}).some(Boolean);
}

/** Warns if new nodes serve a certificate that the applications of an adopted cluster do not trust. */
export function newNodeTrustWarnings(
  { pki }: Pick<Topology, 'pki'>,
  adopted: AdoptedPki | undefined,
  nodes: readonly string[],
): Warning[] {
  if (
    nodes.length === 0 ||
    !pki.adopted?.keepCertificates ||
    !adopted?.nodes.some(({ needsCaKey }) => needsCaKey)
  )
    return [];
  // Only the operator knows which CA file the applications have.
  return [
    warning(
      'unknown',
      `applications that trust only the previous CA will reject ${nodes.join(', ')}, whose server certificate is from the new etcd CA\n${nextStep(refusalAdvice.newClientFiles().next)}`,
    ),
  ];
}
