/** Reports damaged state files while the agent still runs from its cached copies, because its next start would fail. */
import { timers } from '@etcd-agent/protocol';
import type { ActiveConditions } from '../../heal/active-conditions.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { StateError } from '../../host/state/state-file.js';
import { checkStateFiles } from './check-state-files.js';

/** Confirms damage before it is reported, because a certificate and its CA are not replaced together. */
const recheckMs = 5_000;
/** The protocol's limit for one item of evidence. */
const remedyCharsMax = 500;

export function watchStateFiles(host: AgentHost, conditions: ActiveConditions): Pick<Loop, 'close'> {
  let suspected: readonly string[] = [];

  async function check(): Promise<void> {
    const errors = (await checkStateFiles(host)).filter((error) => error instanceof StateError);
    const confirmed = errors.find(({ path }) => suspected.includes(path));
    suspected = errors.map(({ path }) => path);
    if (confirmed === undefined) return conditions.clear('stateFileDamaged');
    const { message, next } = confirmed;
    conditions.raise(
      'stateFileDamaged',
      message,
      next.length <= remedyCharsMax ? { remedy: next } : undefined,
    );
  }

  const loop = new Loop();
  loop.start(host.clock, {
    iterate: check,
    delayMs: () => (suspected.length === 0 ? timers.stateCheckMs : Math.min(recheckMs, timers.stateCheckMs)),
    onError: (error) => host.log.error({ err: error }, 'cannot check the state files'),
  });
  return loop;
}
