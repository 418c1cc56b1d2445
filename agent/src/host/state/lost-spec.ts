/**
 * Handles a member spec that is lost while the member's data is intact. The spec is only a copy of the coordinator's
 * state, so the agent runs without it until `coordinator apply` sends it again.
 */
import type { AgentHost } from '../agent-host.js';
import { StateError } from './state-file.js';

export const lostSpecText = 'the agent has lost its member configuration (member-spec.json)';

/** Whether this node has run a member for which it no longer has a spec. */
export async function hasLostSpec({ store }: Pick<AgentHost, 'store'>): Promise<boolean> {
  return (await store.spec()) === undefined && (await store.dataDirRecord())?.stage === 'begun';
}

/**
 * Moves a spec that is not JSON aside, so that the agent can start and the coordinator can reach it. A spec that only
 * fails validation stays an error, because a newer agent may have written it.
 */
export async function quarantineDamagedSpec({ store, files, paths, clock, log }: AgentHost): Promise<void> {
  try {
    await store.spec();
  } catch (error) {
    if (!(error instanceof StateError && error.cause instanceof SyntaxError)) throw error;
    const movedTo = `${paths.spec}.damaged-${clock.now().getTime()}`;
    await files.move(paths.spec, movedTo);
    log.error(
      { movedTo, next: 'coordinator apply -f FILE' },
      `${paths.spec} is not JSON and was moved aside`,
    );
  }
}
