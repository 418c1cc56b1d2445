/**
 * Connects to a node, enrolling it first if it has a pending join token. If a certificate was already issued for that
 * token, the earlier enrolment may have succeeded without the coordinator receiving confirmation. In that case, a
 * normal connection is tried before enrolling again.
 */

import { DialError } from '@etcd-agent/platform';
import { Fault, LinkError, replaceCoordinatorOption } from '@etcd-agent/protocol';
import { suggestedInstallCommand } from '../../base/advice/apply-commands.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import type { LinkCredentials } from '../../store/ca/authority.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { newIdentityAdvice, notEnrolledAdvice } from './advice.js';
import { clockSkewFailureDetails } from './dial-error.js';
import { type DialNodeOptions, dialNode, type NodeLink } from './dial-node.js';
import { enrolNode } from './enrol-node.js';
import { deleteJoinToken, readJoinToken } from './join-tokens.js';
import { acceptedAgentCertificates, readNodeRecord, saveNodeRecord } from './node-records.js';

export interface NodeConnectOptions extends DialNodeOptions {
  readonly state: StateDir;
  readonly cluster: string;
  readonly credentials: LinkCredentials;
  /** Whether a node with a pending join token may be enrolled. False for read-only commands. */
  readonly mayEnrol: boolean;
}

/**
 * Connects to a node's agent. Throws DialError, LinkError, Fault or Failure. Use `toNodeFailure` to convert these to
 * user-facing errors.
 */
export async function connectToNode(
  nodeAddress: NodeAddress,
  options: NodeConnectOptions,
): Promise<NodeLink> {
  const { state, cluster, credentials } = options;
  const [node, token] = await Promise.all([
    readNodeRecord(state, nodeAddress.name),
    readJoinToken(state, nodeAddress.name),
  ]);
  if (token === undefined || !options.mayEnrol) {
    if (node === undefined) throw notEnrolled(nodeAddress, token !== undefined);
    const replacements = () => acceptedAgentCertificates(state, nodeAddress.name);
    return dialNode(nodeAddress, cluster, credentials, node.certificate, { ...options, replacements });
  }
  // The token was used by an interrupted run, so the agent may already be enrolled. Try to connect before attempting
  // enrolment again.
  if (token.bound !== undefined) {
    const link = await tryDial(nodeAddress, cluster, credentials, token.bound.certificate);
    if (link !== undefined) return consumeToken(state, nodeAddress, link, token.bound.certificate);
  }
  if (Date.parse(token.token.expiresAt) > Date.now() || token.bound !== undefined) {
    let offsetMs: number | undefined;
    try {
      await enrolNode(state, nodeAddress, cluster, credentials, token, (its) => {
        offsetMs = its;
      });
      const enrolled = await readNodeRecord(state, nodeAddress.name);
      const link = await dialNode(nodeAddress, cluster, credentials, enrolled?.certificate);
      return await consumeToken(state, nodeAddress, link, enrolled!.certificate);
    } catch (error) {
      // Enrolment failed, possibly because the agent has not received the new token yet. If so, the agent still uses
      // its existing certificate, so try connecting with that.
      const link =
        node === undefined || !mayStillBeOld(error)
          ? undefined
          : await tryDial(nodeAddress, cluster, credentials, node.certificate);
      if (link !== undefined) return link;
      // The agent explains this refusal, because the token itself was accepted.
      if (error instanceof Fault && error.hint?.includes(replaceCoordinatorOption)) throw error;
      throw error instanceof Fault && error.kind === 'refused' ? tokenRefused(nodeAddress, offsetMs) : error;
    }
  }
  if (node !== undefined) return dialNode(nodeAddress, cluster, credentials, node.certificate);
  throw new Failure({
    exit: 'identity',
    what: `the join token for ${nodeAddress.name} expired at ${token.token.expiresAt}`,
    ...notEnrolledAdvice({ node: nodeAddress.name }),
  });
}

async function consumeToken(
  state: StateDir,
  nodeAddress: NodeAddress,
  link: NodeLink,
  certificate: string,
): Promise<NodeLink> {
  const known = await readNodeRecord(state, nodeAddress.name);
  if (known?.certificateSha256 !== link.certificateSha256) {
    await saveNodeRecord(state, {
      name: nodeAddress.name,
      certificate,
      certificateSha256: link.certificateSha256,
      enrolledAt: new Date().toISOString(),
    });
  }
  await deleteJoinToken(state, nodeAddress.name);
  return link;
}

async function tryDial(
  nodeAddress: NodeAddress,
  cluster: string,
  credentials: LinkCredentials,
  current: string,
): Promise<NodeLink | undefined> {
  try {
    return await dialNode(nodeAddress, cluster, credentials, current);
  } catch (error) {
    if (error instanceof DialError || error instanceof LinkError) return undefined;
    throw error;
  }
}

function mayStillBeOld(error: unknown): boolean {
  return (
    error instanceof Fault ||
    error instanceof LinkError ||
    (error instanceof DialError && error.stage === 'refused')
  );
}

function tokenRefused(nodeAddress: NodeAddress, offsetMs: number | undefined): Failure {
  const where = [`${nodeAddress.address} port ${nodeAddress.agentPort}`];
  const clock = clockSkewFailureDetails(nodeAddress, offsetMs);
  if (clock !== undefined) return new Failure({ where, ...clock });
  return new Failure({
    exit: 'identity',
    what: `the agent on ${nodeAddress.name} refused the enrolment`,
    where,
    cause:
      "the agent's join token is missing, superseded, expired, or for another node or cluster; see the agent log",
    next: newIdentityAdvice(nodeAddress.name),
  });
}

function notEnrolled(nodeAddress: NodeAddress, tokenOut: boolean): Failure {
  return new Failure({
    exit: 'identity',
    what: tokenOut
      ? `${nodeAddress.name} has a join token but is not enrolled yet`
      : `${nodeAddress.name} is not enrolled`,
    where: [`${nodeAddress.address} port ${nodeAddress.agentPort}`],
    ...(tokenOut
      ? { next: `${coordinator()} bootstrap   # enrols the node` }
      : { next: `${suggestedInstallCommand()}\nwithout ssh: ${newIdentityAdvice(nodeAddress.name)}` }),
  });
}
