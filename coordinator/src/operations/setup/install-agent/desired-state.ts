/** Provides the settings and join token for installing a node's agent, based on the state directory. */
import { encodeJoinToken } from '@etcd-agent/protocol';
import { createJoinToken, readJoinToken } from '../../../cluster/link/join-tokens.js';
import { readNodeRecord } from '../../../cluster/link/node-records.js';
import { appendAuditEntry } from '../../../store/audit/audit.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { AgentInstallContext, InstallTarget } from './context.js';
import type { AgentInstallStep, DesiredHostState } from './plan/plan.js';

/**
 * Lifetime of a join token. The token is normally used within a minute. Allowing an hour gives the operator time to
 * troubleshoot if the agent is unreachable.
 */
export const installTokenMs = 60 * 60_000;
/** An outstanding join token is reused only if it has at least this much time left before it expires. */
const tokenLeftMsMin = 5 * 60_000;

export async function desiredHostStateFor(
  { nodeAddress }: InstallTarget,
  {
    cluster,
    source,
    bootstrapped,
    replacesCoordinator,
  }: Pick<AgentInstallContext, 'cluster' | 'source' | 'bootstrapped' | 'replacesCoordinator'>,
): Promise<DesiredHostState> {
  const [node, token] = await Promise.all([
    readNodeRecord(cluster.state, nodeAddress.name),
    readJoinToken(cluster.state, nodeAddress.name),
  ]);
  const usable = token !== undefined && Date.parse(token.token.expiresAt) > Date.now() + tokenLeftMsMin;
  return {
    cluster: cluster.topology.name,
    node: nodeAddress.name,
    source,
    // Treat the node as enrolled once its agent has presented the join token, which binds the token to the agent's key.
    // The agent may already have its certificate, even if the coordinator was interrupted before recording the
    // enrolment.
    enrolled: node !== undefined || token?.bound !== undefined,
    tokenOut: usable ? { expiresAt: token.token.expiresAt, bound: token.bound !== undefined } : undefined,
    bootstrapped,
    replacesCoordinator,
  };
}

/**
 * Returns the encoded join token. Either reuses the outstanding token, or creates and records a new one in the same way
 * as `coordinator token`.
 */
export async function joinTokenFor(
  { nodeAddress }: InstallTarget,
  { cluster: { state, topology } }: AgentInstallContext,
  which: (AgentInstallStep & { kind: 'token' })['which'],
): Promise<string> {
  const out = which === 'out' ? await readJoinToken(state, nodeAddress.name) : undefined;
  if (out !== undefined) return encodeJoinToken(out.token);
  const { certificate } = await readAuthority(state, 'agent', new Date());
  const { text, token } = await createJoinToken(
    state,
    topology.name,
    nodeAddress.name,
    certificate,
    installTokenMs,
  );
  await appendAuditEntry(state, {
    action: 'token',
    node: nodeAddress.name,
    outcome: 'ok',
    detail: { tokenId: token.id, expiresAt: token.expiresAt, for: 'install' },
  });
  return text;
}
