/** RPC handlers for this node's etcd credentials: its certificates, revocation lists, and etcd user and password. */
import { formatLogin } from '@etcd-agent/etcd';
import { handshakeError, mutualTlsRequestError, observeUntil } from '@etcd-agent/platform';
import type { AgentMethods, Revocations, RpcHandlers } from '@etcd-agent/protocol';
import { dropReplacedKeys } from '../../certificates/adopted-keys.js';
import { clientCredentials, readLogin, storeLogin } from '../../certificates/client-certificate.js';
import { finishKeyReplacement } from '../../certificates/key-replacement.js';
import { hasLoadedCaExpired } from '../../certificates/loaded-ca-bundles.js';
import {
  fingerprints,
  type IssuedCertificates,
  installCertificates,
  installedCertificates,
} from '../../certificates/node-keys.js';
import { requestNewIdentityKey } from '../../certificates/renew-identity.js';
import { readCompletePems } from '../../certificates/stored-pems.js';
import { rehearseCertificateChains } from '../../checks/rehearsal/rehearse-chains.js';
import type { AgentHost } from '../../host/agent-host.js';
import { etcdBinaryPath } from '../../member/binary/etcd-binary.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { installConf, summarizeEtcdConf } from '../../member/config/etcd-files.js';
import {
  extendRevocationLists,
  hasRevocationLists,
  readRevocations,
} from '../../member/config/revocation-files.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import { restartEtcd } from '../../reconciler/restart-etcd.js';
import type { RpcCallContext } from '../call-context.js';

type Methods = Pick<
  AgentMethods,
  | 'pki.installed'
  | 'pki.peerError'
  | 'pki.rehearse'
  | 'pki.replace'
  | 'pki.revocations'
  | 'pki.revoke'
  | 'link.request'
  | 'login.set'
  | 'login.get'
>;

const connectMsMax = 5_000;
/**
 * How long to keep trying to connect to etcd with the new certificates. Retries are needed because etcd may be
 * restarting after a crash.
 */
const verifyMsMax = 6_000;

export const certificateHandlers: RpcHandlers<Methods, RpcCallContext> = {
  'pki.installed': async (_params, { host }) => ({
    certificates: (await installedCertificates(host)) ?? null,
  }),

  'pki.peerError': async (_params, { host }) => {
    const [spec, pems] = await Promise.all([effectiveSpec(host), readCompletePems(host)]);
    if (spec === undefined || pems === undefined) return { error: null };
    const identity = { cert: pems.peer, key: pems.peerKey, ca: pems.peerCa };
    const url = spec.etcd.initialAdvertisePeerURLs[0]!;
    return { error: (url.startsWith('https:') ? await handshakeError(url, identity) : undefined) ?? null };
  },

  'pki.rehearse': async (request, { host }) =>
    rehearseCertificateChains(host, await etcdBinaryPath(host), request),

  'pki.replace': ({ certificates, rollBack }, context) =>
    context.reconciler.mutex.run(async () => {
      const {
        host,
        host: { clock },
      } = context;
      const previous = await installedCertificates(host);
      const worked = previous !== undefined && (await connectionProblem(host)) === undefined;
      await install(context, certificates);
      if (!worked) {
        await dropReplacedKeys(host, certificates);
        await finishKeyReplacement(host);
        return { problem: null };
      }
      const limits = { clock, everyMs: 500, untilMs: clock.monotonicMs() + verifyMsMax };
      const problem = await observeUntil(
        () => connectionProblem(host),
        (found) => found === undefined,
        limits,
      );
      if (problem === undefined) await dropReplacedKeys(host, certificates);
      else if (rollBack) {
        await install(context, previous);
        await context.reconciler.healer.events.record(
          'done',
          'rolledBack',
          `restored the previous certificates: ${problem}`,
        );
      }
      await finishKeyReplacement(host);
      return { problem: problem ?? null };
    }),

  'pki.revocations': async (_params, { host }) => ({ lists: await readRevocations(host) }),
  'pki.revoke': revoke,

  'link.request': (_params, { host, identity, reconciler: { mutex } }) =>
    mutex.run(async () => ({ request: await requestNewIdentityKey(host, identity) })),

  'login.set': async ({ login }, { host }) => {
    await storeLogin(host, login);
    return {};
  },

  'login.get': async (_params, { host }) => {
    const login = await readLogin(host);
    return { login: login === undefined ? null : formatLogin(login) };
  },
};

async function install({ host, reconciler }: RpcCallContext, issued: IssuedCertificates): Promise<void> {
  await installCertificates(host, issued);
  host.log.info(fingerprints(issued), 'certificates installed');
  const spec = await effectiveSpec(host);
  // Restart etcd if it is running with an expired CA certificate. etcd loads CAs only at startup, so it would otherwise
  // keep rejecting new connections.
  if (
    (await hasLoadedCaExpired(host)) &&
    spec !== undefined &&
    (await host.services.observe()).kind === 'active'
  ) {
    await reconciler.healer.events.record(
      'done',
      'certificateEnds',
      'restarting etcd because the CA it loaded has expired',
    );
    // A restore cannot finish with an expired CA, so it must not block this restart.
    await restartEtcd(host, reconciler, spec, spec.hold && { reason: 'restoreUndo' });
  }
}

/**
 * Connects to the local etcd with each of these certificates, and returns the first failure, if any:
 * - the agent's client certificate
 * - the server certificate, which etcd's JSON gateway uses as a client certificate
 * - the peer certificate
 */
async function connectionProblem(host: AgentHost): Promise<string | undefined> {
  const [spec, pems, client] = await Promise.all([
    effectiveSpec(host),
    readCompletePems(host),
    clientCredentials(host),
  ]);
  if (spec === undefined || pems === undefined || client === undefined) return 'the member is not configured';
  const endpoint = await localEndpoint(host, spec);
  const attempts = [
    ["agent's client", endpoint, client, pems.etcdCa],
    ['server', endpoint, { cert: pems.etcd, key: pems.etcdKey }, pems.etcdCa],
    ['peer', spec.etcd.initialAdvertisePeerURLs[0]!, { cert: pems.peer, key: pems.peerKey }, pems.peerCa],
  ] as const;
  for (const [name, url, identity, ca] of attempts) {
    if (!url.startsWith('https:')) continue;
    const why = await mutualTlsRequestError(`${url}/version`, identity, ca, connectMsMax);
    if (why !== undefined)
      return `cannot connect to ${url} with the ${name} certificate: ${why}`.slice(0, 400);
  }
  return undefined;
}

function revoke(added: Revocations, { host, reconciler: { mutex } }: RpcCallContext) {
  return mutex.run(async () => {
    const hadLists = await hasRevocationLists(host);
    await extendRevocationLists(host, added);
    if (hadLists) return {};
    // The revocation lists were just created, so add their paths to etcd.conf. etcd starts using them at its next
    // restart.
    const spec = await effectiveSpec(host);
    const conf = await summarizeEtcdConf(host);
    if (spec !== undefined && conf.kind === 'present')
      await installConf(host, spec, conf.initialClusterState === 'new' ? 'new' : 'existing');
    return {};
  });
}
