/**
 * Creates and stores join tokens. A token is issued for one node, bound to the agent's key on first use, and deleted
 * once the agent has authenticated with its new certificate.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { certificateSha256 } from '@etcd-agent/pki';
import { encodeJoinToken, type JoinToken } from '@etcd-agent/protocol';
import { type TokenRecord, tokenRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';

/**
 * Creates a join token and invalidates any earlier token for the same node. The result's `text` field holds the encoded
 * token.
 */
export async function createJoinToken(
  state: StateDir,
  cluster: string,
  node: string,
  agentCa: string,
  ttlMs: number,
): Promise<{ text: string; token: JoinToken }> {
  const now = Date.now();
  const token: JoinToken = {
    id: randomUUID(),
    cluster,
    node,
    agentCaSha256: certificateSha256(agentCa),
    secret: randomBytes(16).toString('base64url'),
    expiresAt: new Date(now + ttlMs).toISOString(),
  };
  await state.makeDirectory('tokens');
  await saveTokenRecord(state, { token, madeAt: new Date(now).toISOString() });
  return { text: encodeJoinToken(token), token };
}

/** Returns the node's pending join token, if any, even if it has expired. */
export function readJoinToken(state: StateDir, node: string): Promise<TokenRecord | undefined> {
  return state.json(tokenRecordSchema, 'tokens', `${node}.json`);
}

export function saveTokenRecord(state: StateDir, record: TokenRecord): Promise<void> {
  return state.writeJson(record, 'tokens', `${record.token.node}.json`);
}

export function deleteJoinToken(state: StateDir, node: string): Promise<void> {
  return state.remove('tokens', `${node}.json`);
}
