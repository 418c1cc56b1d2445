/**
 * Tests a node's new certificates with both OpenSSL and a throwaway etcd instance, because OpenSSL and Go build
 * certificate chains differently. The throwaway instance does not need the node's private keys: its only job is to
 * verify the certificates that the agent presents.
 */
import { isIPv6 } from 'node:net';
import { EtcdError, parseEtcdVersion } from '@etcd-agent/etcd';
import { readCertificate } from '@etcd-agent/pki';
import type { TlsIdentity, TlsRole } from '@etcd-agent/platform';
import { mutualTlsRequestError, opensslHandshakeError, startChainTestServer } from '@etcd-agent/platform';
import type { AgentMethods, RehearsalResult, RehearsedSettings, RpcParams } from '@etcd-agent/protocol';
import { adoptedKeyOf } from '../../certificates/adopted-keys.js';
import type { TrustedCaBundles } from '../../certificates/loaded-ca-bundles.js';
import { hasLoadedCaExpired, loadedCaBundles } from '../../certificates/loaded-ca-bundles.js';
import type { IssuedCertificates } from '../../certificates/node-keys.js';
import { checkCertificates } from '../../certificates/node-keys.js';
import type { KeyName } from '../../certificates/stored-pems.js';
import { generatedKeyFor } from '../../certificates/stored-pems.js';
import type { AgentHost } from '../../host/agent-host.js';
import { binaryVersionAt } from '../../member/binary/etcd-binary.js';
import type { RehearsalEtcd } from './rehearsal-etcd.js';
import { checkWithRehearsalEtcd, rehearseIfSpaceAllows } from './rehearsal-etcd.js';
import type { SmokeTestRequests } from './smoke-test.js';
import { runSmokeTest } from './smoke-test.js';

interface Chain extends TlsIdentity {
  readonly name: string;
  readonly authority: keyof TrustedCaBundles;
  readonly roles: readonly TlsRole[];
}

/** Base settings for the throwaway etcd. The URLs and the data directory are placeholders that are replaced later. */
const defaultSettings: RehearsedSettings = {
  dataDir: '/var/lib/etcd',
  listenPeerURLs: [],
  listenClientURLs: [],
  initialAdvertisePeerURLs: [],
  advertiseClientURLs: [],
  heartbeatInterval: 100,
  electionTimeout: 1_000,
};

export async function rehearseCertificateChains(
  host: AgentHost,
  binary: string,
  request: RpcParams<AgentMethods, 'pki.rehearse'>,
): Promise<RehearsalResult> {
  await checkCertificates(host, request.certificates);
  const chains = await chainsOf(host, request.certificates);
  const trusts = await trustsOf(host, request);
  for (const trust of trusts)
    for (const chain of chains) {
      const problem = await opensslProblem(chain, trust);
      if (problem !== undefined) return { kind: 'failed', problems: [problem] };
    }

  const version = parseEtcdVersion((await binaryVersionAt(host, binary)) ?? '');
  if (version === undefined) return { kind: 'skipped', why: `${binary} is missing or cannot be executed` };
  return rehearseIfSpaceAllows(host, async () => {
    for (const trust of trusts) {
      const candidate = { binary, version, settings: defaultSettings, trusted: trust.etcd + trust.peer };
      const problem = await checkWithRehearsalEtcd(host, candidate, (etcd) =>
        presentToEtcd(host, etcd, chains, trust, request.address),
      );
      if (problem !== undefined) return { kind: 'failed', problems: [`etcd ${version.text} ${problem}`] };
    }
    return { kind: 'served' };
  });
}

async function opensslProblem(chain: Chain, trust: TrustedCaBundles): Promise<string | undefined> {
  const ca = trust[chain.authority];
  // One handshake proves both roles. Separate handshakes are needed only to report which role fails.
  if (chain.roles.length > 1 && (await opensslHandshakeError(chain, 'both', ca)) === undefined)
    return undefined;
  for (const role of chain.roles) {
    const why = await opensslHandshakeError(chain, role, ca);
    if (why !== undefined) return `OpenSSL cannot ${accept(chain, role, trust)}: ${why}`;
  }
  return undefined;
}

/**
 * Checks that etcd accepts each certificate chain. To test a client certificate, the agent presents it when connecting
 * to etcd. To test a server certificate, the agent presents it from a temporary listener. It makes etcd connect to that
 * listener by adding a member with the listener's address as its peer URL.
 */
async function presentToEtcd(
  host: AgentHost,
  etcd: RehearsalEtcd,
  chains: readonly Chain[],
  trust: TrustedCaBundles,
  address: string,
): Promise<string | undefined> {
  const servers = chains.filter(({ roles }) => roles.includes('server'));
  const listener = await startChainTestServer(address, servers);
  const peerURL = `https://${isIPv6(address) ? `[${address}]` : address}:${listener.port}`;
  const requests: SmokeTestRequests = (admin) => {
    const check = (
      chain: Chain,
      role: TlsRole,
      rejection: () => Promise<string | undefined>,
    ): ReturnType<SmokeTestRequests>[number] => [
      accept(chain, role, trust),
      async () => {
        const why = await rejection();
        if (why !== undefined)
          throw new EtcdError('other', admin.endpoint, verifierMessage(await etcd.log()) ?? why);
      },
    ];
    const addMember = async () => {
      if ((await admin.memberList({ linearizable: false })).length === 1)
        await admin.memberAdd([peerURL], 'voter');
    };
    return [
      ['serve a read', () => admin.linearizableRead()],
      ...chains.map((chain) =>
        check(chain, 'client', () =>
          mutualTlsRequestError(`${admin.endpoint}/version`, chain, etcd.credentials.ca),
        ),
      ),
      ['add a member', addMember],
      ...servers.map((chain, at) =>
        check(chain, 'server', async () => ((await listener.accepted)[at] ? undefined : 'bad certificate')),
      ),
    ];
  };
  try {
    return await runSmokeTest(host, etcd, requests);
  } finally {
    listener.close();
  }
}

async function chainsOf(host: AgentHost, { etcd, peer, client }: IssuedCertificates): Promise<Chain[]> {
  const both = ['server', 'client'] as const;
  const key = async (name: KeyName, cert: string) => (await generatedKeyFor(host, name, cert)) ?? '';
  const chains: Chain[] = [];
  // An adopted certificate is already in use, so it needs no test.
  for (const [name, authority, cert] of [
    ['server', 'etcd', etcd],
    ['peer', 'peer', peer],
  ] as const)
    if ((await adoptedKeyOf(host, authority, cert)) === undefined)
      chains.push({ name, cert, key: await key(authority, cert), authority, roles: both });
  if (client !== undefined)
    chains.push({
      name: "agent's",
      cert: client,
      key: await key('etcd-client', client),
      authority: 'etcd',
      roles: ['client'],
    });
  return chains;
}

/**
 * Returns the CA bundles to verify the new certificates against. The result always includes `trusts`. If `running` is
 * true, it also includes the bundle loaded by the running etcd, unless that bundle contains an expired CA or is a
 * superset of a bundle in `trusts`.
 */
async function trustsOf(
  host: AgentHost,
  { trusts, running }: RpcParams<AgentMethods, 'pki.rehearse'>,
): Promise<TrustedCaBundles[]> {
  const applies =
    running && (await host.services.observeCached()).kind === 'active' && !(await hasLoadedCaExpired(host));
  const loaded = applies ? await loadedCaBundles(host) : undefined;
  if (
    loaded === undefined ||
    trusts.some(({ etcd, peer }) => loaded.etcd.includes(etcd) && loaded.peer.includes(peer))
  )
    return trusts;
  return [...trusts, loaded];
}

function accept({ name, cert, authority }: Chain, role: TlsRole, trust: TrustedCaBundles): string {
  const [issuer, root] = [readCertificate(cert).issuerCN, readCertificate(trust[authority]).subject.CN].map(
    (text) => JSON.stringify(text),
  );
  return `accept the ${name} certificate (issuer ${issuer}, trusted root ${root}) from a TLS ${role}`;
}

/** Extracts the certificate verification error from etcd's log, because the TLS alert says only "bad certificate". */
function verifierMessage(log: string): string | undefined {
  return /x509: (?:[^"\\\n]|\\.)*/.exec(log)?.[0].replaceAll('\\', '');
}
