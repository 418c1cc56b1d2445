/**
 * The agent side of enrolment. Each connection gets one attempt, and the coordinator must authenticate first. The agent
 * persists its key before sending the CSR. See docs/dev/protocol.md, Enrolment.
 */
import {
  certificatePem,
  createCsr,
  generateKey,
  readCertificate,
  readCertificateRequest,
  verifyChain,
} from '@etcd-agent/pki';
import type { LinkChannel } from '@etcd-agent/platform';
import {
  agentProof,
  closeCodes,
  coordinatorProof,
  type EnrolmentMethods,
  enrolmentKey,
  enrolmentMethods,
  Fault,
  identityFromUris,
  type JoinToken,
  proofsEqual,
  type RpcHandlers,
  type RpcParams,
  rpcLimits,
  serveRpc,
  tlsExporterBytes,
  tlsExporterLabel,
} from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { asFault } from '../host/host-faults.js';
import type { Mutex } from '../host/mutex.js';
import type { StoredIdentity } from '../host/state/store.js';
import { agentCertificateProblem } from './renew-identity.js';
import { keepPreviousIdentity, refuseOtherCoordinator } from './replaced-coordinator.js';

/**
 * Thrown when the agent refuses an enrolment attempt. The reason is logged, but the client receives only a generic
 * message.
 */
class Refusal extends Error {
  override readonly name = 'Refusal';
}

export interface EnrolmentEvents {
  /** Called after the agent's new TLS identity has been saved, so that the listener can start using it. */
  onEnrolled(identity: StoredIdentity): void;
  onRefused(remoteAddress: string, why: string): void;
}

/**
 * Handles one enrolment attempt on `channel` and always closes the channel afterward. `mutex` prevents concurrent
 * attempts from generating different keys.
 */
export function serveEnrolment(
  host: AgentHost,
  channel: LinkChannel,
  mutex: Mutex,
  events: EnrolmentEvents,
): void {
  let stage: 'waiting' | 'proving' | 'proven' | 'over' = 'waiting';
  let token: JoinToken | undefined;
  let agentCa = '';
  let coordinatorProven = false;

  const deadline = setTimeout(
    () => channel.close(closeCodes.timeout, 'enrolment timed out'),
    rpcLimits.enrolmentMsMax,
  );
  deadline.unref();
  channel.onClose(() => clearTimeout(deadline));

  const handlers: RpcHandlers<EnrolmentMethods, undefined> = {
    'enrolment.prove': (params) =>
      attempt('waiting', async () => {
        stage = 'proving';
        token = await usableToken(host, params);
        await checkCoordinator(host, channel, token, params);
        coordinatorProven = true;
        await refuseOtherCoordinator(host, params.agentCa);
        agentCa = params.agentCa;
        const pending = await pendingRequest(host, token);
        const { publicKeySha256 } = await readCertificateRequest(pending.request);
        const key = enrolmentKey(token.secret, channel.exportKey(tlsExporterLabel, tlsExporterBytes));
        stage = 'proven';
        return { request: pending.request, proof: agentProof(key, token, publicKeySha256) };
      }),
    'enrolment.install': ({ certificate }) =>
      attempt('proven', async () => {
        stage = 'over';
        const identity = await installIdentity(host, token!, agentCa, certificate);
        // Switch to the new certificate before responding, because the coordinator reconnects as soon as it gets the
        // response.
        events.onEnrolled(identity);
        setTimeout(() => channel.close(closeCodes.normal, 'enrolled'), 20);
        return { certificateSha256: readCertificate(certificate).fingerprint256 };
      }),
  };
  serveRpc(channel, enrolmentMethods, 'coordinator', handlers, undefined, {
    onError: (method, error) => host.log.error({ err: error, method }, 'enrolment failed'),
  });

  async function attempt<T>(expected: typeof stage, act: () => Promise<T>): Promise<T> {
    try {
      if (stage !== expected) throw new Refusal('only one enrolment attempt is allowed per connection');
      return await mutex.run(act);
    } catch (error) {
      stage = 'over';
      // The coordinator is authenticated, so the response can safely include details of a local error, such as a full
      // disk.
      if (coordinatorProven && !(error instanceof Refusal)) {
        host.log.error({ err: error }, 'enrolment failed');
        setTimeout(() => channel.close(closeCodes.enrolmentRefused, 'enrolment failed'), 20);
        throw asFault(error, host);
      }
      // Treat any other failure as a refused enrolment. Every refusal gets the same response after the same delay.
      const why = error instanceof Error ? error.message : String(error);
      if (!(error instanceof Refusal)) host.log.error({ err: error }, 'enrolment failed');
      events.onRefused(channel.remoteAddress, why);
      await host.clock.sleep(rpcLimits.enrolmentRefusalDelayMs);
      setTimeout(() => channel.close(closeCodes.enrolmentRefused, 'enrolment refused'), 20);
      throw new Fault(
        'refused',
        'the agent refused the enrolment; see its log for the reason',
        'Create a new join token and install it on that host.',
      );
    }
  }
}

async function usableToken(
  host: AgentHost,
  params: RpcParams<EnrolmentMethods, 'enrolment.prove'>,
): Promise<JoinToken> {
  const token = await host.store.joinToken();
  if (token === undefined) throw new Refusal('there is no join token on this host');
  if (Date.parse(token.expiresAt) <= host.clock.now().getTime()) {
    throw new Refusal(`the join token expired at ${token.expiresAt}`);
  }
  if (params.cluster !== token.cluster)
    throw new Refusal(
      `the caller requested cluster ${params.cluster}, but the token is for ${token.cluster}`,
    );
  if (params.node !== token.node)
    throw new Refusal(`the caller requested node ${params.node}, but the token is for ${token.node}`);
  if (params.tokenId !== token.id)
    throw new Refusal("the caller's token does not match the token on this host");
  return token;
}

// Verifies that the client is the cluster's coordinator and has the join token. The CA certificate sent by the client
// must match the hash pinned in the token, and that CA must have signed the client's TLS certificate.
async function checkCoordinator(
  host: AgentHost,
  channel: LinkChannel,
  token: JoinToken,
  params: RpcParams<EnrolmentMethods, 'enrolment.prove'>,
): Promise<void> {
  if (readCertificate(params.agentCa).fingerprint256 !== token.agentCaSha256) {
    throw new Refusal("the caller's agent CA does not match the CA pinned in the token");
  }
  if (channel.peerCertificate === undefined) throw new Refusal('the caller presented no certificate');
  const verdict = verifyChain({
    leaf: certificatePem(channel.peerCertificate),
    authority: params.agentCa,
    now: host.clock.now(),
    usage: 'client auth',
  });
  if (!verdict.ok) throw new Refusal(`the caller's certificate is not usable: ${verdict.message}`);
  const identity = identityFromUris(verdict.certificate.uris);
  if (identity?.role !== 'coordinator' || identity.cluster !== token.cluster) {
    throw new Refusal(
      `the caller is ${verdict.certificate.uris.join(', ') || 'unidentified'}, not the coordinator of ${token.cluster}`,
    );
  }
  const key = enrolmentKey(token.secret, channel.exportKey(tlsExporterLabel, tlsExporterBytes));
  if (!proofsEqual(params.proof, coordinatorProof(key, token, token.agentCaSha256))) {
    throw new Refusal(
      'the caller could not prove that it has the join token: its secret is wrong, or the connection is being intercepted',
    );
  }
}

/**
 * Returns the private key and CSR to use with a join token. Retries get the same pair, because the coordinator rejects
 * any other key once it has issued a certificate for the token.
 */
async function pendingRequest(host: AgentHost, token: JoinToken): Promise<{ key: string; request: string }> {
  const [pending, identity] = await Promise.all([host.store.pendingEnrolment(), host.store.identity()]);
  if (pending?.tokenId === token.id) return pending;
  // The agent has already enrolled with this token, so the coordinator must have missed the confirmation. Reuse the
  // existing key, because the coordinator would reject a new one.
  if (identity?.tokenId === token.id) {
    const request = await createCsr({ key: identity.key, subject: { CN: token.node, names: [] } });
    await host.store.savePendingEnrolment({ tokenId: token.id, key: identity.key, request });
    return { key: identity.key, request };
  }
  // The agent's identity key is always P-256, regardless of the algorithm configured for etcd's keys.
  const key = await generateKey({ algo: 'ecdsa', size: 256 });
  const request = await createCsr({ key, subject: { CN: token.node, names: [] } });
  await host.store.savePendingEnrolment({ tokenId: token.id, key, request });
  return { key, request };
}

async function installIdentity(
  host: AgentHost,
  token: JoinToken,
  agentCa: string,
  certificate: string,
): Promise<StoredIdentity> {
  const pending = await host.store.pendingEnrolment();
  if (pending === undefined) throw new Refusal('there is no pending certificate request');
  const { cluster, node, id: tokenId } = token;
  const stored = { cluster, node, agentCa, certificate, key: pending.key, tokenId };
  const problem = agentCertificateProblem({ ...stored, now: host.clock.now() });
  if (problem !== undefined) throw new Refusal(problem);
  await keepPreviousIdentity(host, stored);
  await host.store.saveIdentity(stored);
  return stored;
}
