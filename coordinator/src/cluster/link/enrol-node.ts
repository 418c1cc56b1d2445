/**
 * The coordinator's side of enrolment. The coordinator and the agent each prove that they know the join token. The
 * coordinator then issues a certificate, saves it and sends it to the agent. A retry with the same token and key
 * returns the same certificate. Reusing the token with a different key is rejected.
 */
import { certificateSha256, readCertificateRequest } from '@etcd-agent/pki';
import { dialLink } from '@etcd-agent/platform';
import {
  agentProof,
  closeCodes,
  coordinatorProof,
  type EnrolmentMethods,
  enrolmentKey,
  enrolmentMethods,
  Fault,
  linkPaths,
  proofsEqual,
  rpcClient,
  rpcLimits,
  subprotocols,
  tlsExporterBytes,
  tlsExporterLabel,
} from '@etcd-agent/protocol';
import { Failure } from '../../base/failure.js';
import { appendAuditEntry } from '../../store/audit/audit.js';
import type { LinkCredentials } from '../../store/ca/authority.js';
import { issueAgentCertificate } from '../../store/ca/issue.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import type { TokenRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { newIdentityAdvice } from './advice.js';
import { saveTokenRecord } from './join-tokens.js';
import { saveNodeRecord } from './node-records.js';

/** Timeout for enrolment requests. It must exceed the delay that the agent adds before rejecting an enrolment. */
const responseMsMax = rpcLimits.enrolmentRefusalDelayMs + 10_000;

/**
 * Enrols a node using its pending join token. Passes the agent's clock offset, if known, to `onClock`. Throws
 * DialError, Fault, LinkError or Failure. Every rejected enrolment is recorded in the audit log.
 */
export async function enrolNode(
  state: StateDir,
  nodeAddress: NodeAddress,
  cluster: string,
  credentials: LinkCredentials,
  record: TokenRecord,
  onClock: (offsetMs: number | undefined) => void,
): Promise<void> {
  const { token } = record;
  const channel = await dialLink({
    host: nodeAddress.address,
    port: nodeAddress.agentPort,
    path: linkPaths.enrolment,
    subprotocol: subprotocols.enrolment,
    certificate: credentials.certificate,
    key: credentials.key,
    // Skip certificate verification, because the agent has no trusted certificate yet. The agent authenticates by
    // proving that it knows the join token. The proof is valid only for this TLS connection.
    trust: { kind: 'nobody' },
    limits: rpcLimits,
  });
  onClock(channel.offsetMs);
  try {
    const caller = rpcClient<EnrolmentMethods>(channel, enrolmentMethods);
    const key = enrolmentKey(token.secret, channel.exportKey(tlsExporterLabel, tlsExporterBytes));
    const response = await caller.call(
      'enrolment.prove',
      {
        cluster,
        node: nodeAddress.name,
        tokenId: token.id,
        agentCa: credentials.agentCa,
        proof: coordinatorProof(key, token, token.agentCaSha256),
      },
      responseMsMax,
    );
    const { publicKeySha256 } = await readCertificateRequest(response.request);
    if (!proofsEqual(response.proof, agentProof(key, token, publicKeySha256))) {
      throw refused(
        nodeAddress,
        'the agent does not have the token secret, or the connection is being intercepted',
      );
    }
    const certificate = await certify(state, nodeAddress, cluster, record, response.request, publicKeySha256);
    await caller.call('enrolment.install', { certificate }, responseMsMax);
    await saveNodeRecord(state, {
      name: nodeAddress.name,
      certificate,
      certificateSha256: certificateSha256(certificate),
      enrolledAt: new Date().toISOString(),
    });
    await appendAuditEntry(state, {
      action: 'enrol',
      node: nodeAddress.name,
      outcome: 'ok',
      detail: { publicKeySha256, tokenId: token.id },
    });
  } catch (error) {
    await appendAuditEntry(state, {
      action: 'enrol',
      node: nodeAddress.name,
      outcome: error instanceof Failure || error instanceof Fault ? 'refused' : 'failed',
      detail: { tokenId: token.id, why: (error as Error).message },
    }).catch(() => {}); // Do not mask the original error.
    throw error;
  } finally {
    channel.close(closeCodes.normal, '');
  }
}

/**
 * Issues the agent's certificate. Before returning, saves the certificate and the hash of its public key in the join
 * token's record. This prevents the token from being reused with a different key.
 */
async function certify(
  state: StateDir,
  nodeAddress: NodeAddress,
  cluster: string,
  record: TokenRecord,
  request: string,
  publicKeySha256: string,
): Promise<string> {
  if (record.bound !== undefined) {
    if (record.bound.publicKeySha256 === publicKeySha256) return record.bound.certificate;
    throw refused(nodeAddress, 'the token was already used with a different key');
  }
  const now = new Date();
  const authority = await readAuthority(state, 'agent', now);
  const { publicKey } = await readCertificateRequest(request);
  const certificate = await issueAgentCertificate(authority, cluster, nodeAddress, publicKey, now);
  await saveTokenRecord(state, { ...record, bound: { publicKeySha256, certificate } });
  return certificate;
}

function refused(nodeAddress: NodeAddress, why: string): Failure {
  return new Failure({
    exit: 'identity',
    what: `${nodeAddress.name} was not enrolled: ${why}`,
    where: [`${nodeAddress.address} port ${nodeAddress.agentPort}`],
    cause:
      'the token is for another node or cluster, it was already used, or the connection is being intercepted',
    next: newIdentityAdvice(nodeAddress.name),
  });
}
