/** What the running members lack of what their next start takes, as their agents tell it. */
import type { PendingRestart } from '@etcd-agent/protocol';
import type { Reached } from '../link/connect.js';
import { askAgents } from './ask-agents.js';

/** By node. Left out: nodes whose agent does not answer, or does not know. */
export async function pendingRestarts(reached: Reached): Promise<ReadonlyMap<string, PendingRestart>> {
  const { answered } = await askAgents(reached, (link) => link.call('node.observe', { etcd: 'leave' }));
  return new Map(
    answered.flatMap(({ nodeAddress, value: { pendingRestart } }) =>
      pendingRestart === undefined ? [] : [[nodeAddress.name, pendingRestart] as const],
    ),
  );
}

/**
 * Nodes whose etcd was started with other settings or CAs. Another program does not count: an upgrade has a command of its own.
 * @param changed nodes whose settings have changed just now: an agent that does not tell, an older one say, has to restart its etcd too
 */
export function waitForSettings(
  pending: ReadonlyMap<string, PendingRestart>,
  changed: readonly string[] = [],
): string[] {
  const unknown = changed.filter((node) => !pending.has(node));
  const waiting = [...pending].flatMap(([node, { settings, trust }]) =>
    settings.length > 0 || trust ? [node] : [],
  );
  return [...waiting, ...unknown];
}
