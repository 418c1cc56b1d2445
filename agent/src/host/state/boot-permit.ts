/**
 * The boot permit lets systemd start etcd after a boot if no agent is working. Its absence is the veto, because a full
 * disk can delete a file but cannot create one.
 */
import { join } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import type { AgentPaths } from '../config.js';

export function bootPermitFile({ stateDir }: Pick<AgentPaths, 'stateDir'>): string {
  return join(stateDir, 'boot-permit');
}

/** Resolves once the deletion is durable. */
export async function revokeBootPermit(files: Files, paths: Pick<AgentPaths, 'stateDir'>): Promise<void> {
  if (await files.exists(bootPermitFile(paths))) await files.remove(bootPermitFile(paths));
}
