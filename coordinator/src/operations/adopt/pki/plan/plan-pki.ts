/**
 * Plans the PKI of an adopted cluster. Members keep their certificates, and trust their previous CAs in addition to
 * ours. If the key of the CA that issued the server certificates is available, that CA becomes the etcd CA.
 */
import {
  authorityProblems,
  type CertificateLifetime,
  certificateName,
  chainToRoot,
  coversHost,
  isIssuedBy,
  readCertificate,
  serialsOf,
  splitCertificates,
  verifyChain,
} from '@etcd-agent/pki';
import { rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import type { AdoptedPki } from '../../../../store/ca/adopted.js';
import { isCertificateReplaceable } from '../../../security/certificates/plan/retained-certificates.js';
import type { AdoptedPkiFacts, AdoptedPkiPlan, NodeTls } from './pki-facts.js';

const purposes = ['etcd', 'peer'] as const;

export function planAdoptedPki(facts: AdoptedPkiFacts): AdoptedPkiPlan {
  const { nodes, signing, now } = facts;
  const found = {
    etcd: previousAuthorities(nodes, 'etcd', now),
    peer: previousAuthorities(nodes, 'peer', now),
  };
  const perNode = (lines: (node: NodeTls) => readonly string[]) =>
    nodes.flatMap((node) => lines(node).map((line) => `${node.nodeAddress.name}: ${line}`));
  const where = [
    ...purposes.flatMap((purpose) => found[purpose].problems),
    ...perNode((node) => [
      ...node.tls.problems,
      ...purposes.flatMap((purpose) =>
        keptProblems(node, purpose, signing[purpose] + found[purpose].authorities.join(''), now),
      ),
    ]),
  ];
  if (where.length > 0)
    throw new Failure({
      exit: 'refused',
      what: "the members' certificates cannot be kept",
      where,
      next: `correct the files, restart the affected members one at a time, then: ${rerunCommand()}`,
    });

  const { caKey, warnings } = chooseClientCa(facts, found.etcd.authorities);
  const roots = {
    etcd: chainToRoot(caKey?.chain ?? signing.etcd).at(-1)!,
    peer: chainToRoot(signing.peer).at(-1)!,
  };
  const previous = {
    etcd: found.etcd.authorities.filter((pem) => pem !== roots.etcd),
    peer: found.peer.authorities.filter((pem) => pem !== roots.peer),
  };
  const keeps = nodes.some(({ tls }) => tls.etcd !== null || tls.peer !== null);
  const adopted = {
    keepCertificates: true as const,
    ...(previous.etcd.length > 0 ? { trustClientCa: true as const } : {}),
    ...(previous.peer.length > 0 ? { trustPeerCa: true as const } : {}),
  };
  const known = (caKey?.chain ?? signing.etcd) + previous.etcd.join('');
  const records = nodes.map((node) => nodeRecord(node, nodes, known));
  return {
    adopted: keeps ? adopted : undefined,
    caKey,
    record: { previous, nodes: records },
    steps: [
      ...(caKey === undefined
        ? []
        : [
            `copy the key of the client CA ${certificateName(caKey.chain)} from ${caKey.path} on ${caKey.node} to the state directory`,
          ]),
      keeps
        ? "keep the members' certificates and keys, and trust their CAs"
        : 'issue certificates for the members',
    ],
    warnings: [
      // etcd does not show whether a client has pinned a self-signed or outgoing certificate.
      ...perNode(({ tls }) => tls.warnings).map((text) => warning('unknown', text)),
      ...warnings.map((text) => warning('existing', text)),
      ...(records.some(({ needsCaKey }) => needsCaKey)
        ? [
            warning(
              'existing',
              "the client CA's key is not available, so the server certificates cannot be renewed until applications also trust the new etcd CA (see docs/guides/harden.md); if you have the key, set pki.etcdCa and run apply first",
            ),
          ]
        : []),
    ],
  };
}

/** Looks on the hosts for the key of a CA that applications already trust. A CA in the topology takes precedence. */
function chooseClientCa(
  { nodes, own, now }: AdoptedPkiFacts,
  trusted: readonly string[],
): { readonly caKey: AdoptedPkiPlan['caKey']; readonly warnings: string[] } {
  const warnings = new Set<string>();
  const chains = nodes.flatMap(({ tls }) => tls.etcd?.chain ?? []);
  if (own.etcd !== undefined || chains.length === 0) return { caKey: undefined, warnings: [] };
  const all = [...chains.flatMap((chain) => splitCertificates(chain).slice(1)), ...trusted];
  for (const { nodeAddress, tls } of nodes)
    for (const { path, publicKeySha256 } of tls.caKeys) {
      const ca = all.find((pem) => readCertificate(pem).publicKeySha256 === publicKeySha256);
      if (ca === undefined || !chains.some((chain) => isIssuedBy(chain, ca))) continue;
      const bundle = [ca, ...trusted, ...all].join('');
      const problem = authorityProblems(bundle, now).find(({ fatal }) => fatal);
      if (problem === undefined)
        return { caKey: { node: nodeAddress.name, path, chain: chainToRoot(bundle).join('') }, warnings: [] };
      warnings.add(`${path} is not used for signing, because ${problem.problem}`);
    }
  return { caKey: undefined, warnings: [...warnings] };
}

function nodeRecord(
  { nodeAddress, tls }: NodeTls,
  nodes: readonly NodeTls[],
  known: string,
): AdoptedPki['nodes'][number] {
  const kept = (chain: string) => {
    const { fingerprint256: sha256, publicKeySha256, notAfter } = readCertificate(chain);
    return { sha256, publicKeySha256, notAfter: notAfter.toISOString(), serials: serialsOf(chain) };
  };
  const server = tls.etcd === null ? undefined : readCertificate(tls.etcd.chain);
  const allHosts = [...(server?.dns ?? []), ...(server?.ips ?? [])];
  const listed = nodes.flatMap(({ nodeAddress: { name, address, peerAddress, dns, ips } }) => [
    ...[name, address, peerAddress],
    ...dns,
    ...ips,
  ]);
  return {
    node: nodeAddress.name,
    ...(tls.etcd === null ? {} : { etcd: kept(tls.etcd.chain) }),
    ...(tls.peer === null ? {} : { peer: kept(tls.peer.chain) }),
    needsCaKey: tls.etcd !== null && !isCertificateReplaceable(tls.etcd.chain, known),
    allHosts,
    hosts: allHosts.filter((host) => !listed.includes(host)),
  };
}

type Instant = CertificateLifetime['notAfter'];

/** `trusted` lists the CAs that every member will trust on this port. */
function keptProblems(
  { nodeAddress, tls }: NodeTls,
  purpose: 'etcd' | 'peer',
  trusted: string,
  now: Instant,
): string[] {
  const kept = tls[purpose];
  if (kept === null) return [];
  const { path, chain } = kept;
  const usages = purpose === 'peer' ? (['server auth', 'client auth'] as const) : (['server auth'] as const);
  for (const usage of usages) {
    const verdict = verifyChain({ leaf: chain, authority: trusted, now, usage, isExisting: true });
    if (verdict.ok) continue;
    if (verdict.kind !== 'foreign') return [`${path}: ${verdict.message}`];
    const option = purpose === 'peer' ? 'peer-trusted-ca-file' : 'trusted-ca-file';
    return [
      `${path}: the root CA of its issuer ${certificateName(chain, 'issuer')} is not in etcd's ${option}; add it to that file or, if the option is not set, copy it next to the certificate`,
    ];
  }
  const host = purpose === 'peer' ? nodeAddress.peerAddress : nodeAddress.address;
  return coversHost(chain, host)
    ? []
    : [`${path} is not valid for ${host}; reissue it, or give the node an address that it contains`];
}

/** Returns the CAs that etcd trusts on one port of any member, without expired CAs and stray leaf certificates. */
function previousAuthorities(
  nodes: readonly NodeTls[],
  purpose: 'etcd' | 'peer',
  now: Instant,
): { readonly authorities: string[]; readonly problems: string[] } {
  const all = nodes.flatMap(({ tls }) =>
    tls[purpose]?.trusted ? splitCertificates(tls[purpose].trusted) : [],
  );
  const valid = [...new Set(all)].filter((pem) => readCertificate(pem).notAfter > now);
  const authorities = valid.filter((pem) => readCertificate(pem).isCA);
  const port = purpose === 'peer' ? 'peer' : 'client';
  const problems = valid
    .filter((pem) => !isIssuedBy(pem, authorities.join('')))
    .map((pem) =>
      authorities.includes(pem)
        ? `the ${port} port trusts the intermediate CA ${certificateName(pem)} without its root; add ${certificateName(pem, 'issuer')} to the same file`
        : `the ${port} port trusts ${certificateName(pem)}, which is not a CA certificate (CA:TRUE)`,
    );
  return { authorities, problems };
}
