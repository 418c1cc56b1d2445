/**
 * Reports damaged state files while the agent still runs from its cached copies, because its next start would fail.
 * Also reports a disk on which the agent cannot write its files.
 */
import { type DecisionEvidence, timers } from '@etcd-agent/protocol';
import type { ActiveConditions } from '../../heal/active-conditions.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { findUnusableDisk } from '../../host/state/state-disk.js';
import { StateError } from '../../host/state/state-file.js';
import { checkStateFiles } from './check-state-files.js';

/** Confirms damage before it is reported, because a certificate and its CA are not replaced together. */
const recheckMs = 5_000;
/** The protocol's limit for one item of evidence. */
const remedyCharsMax = 500;

export function watchStateFiles(host: AgentHost, conditions: ActiveConditions): Pick<Loop, 'close'> {
  let suspected: readonly string[] = [];

  async function checkFiles(): Promise<void> {
    const errors = (await checkStateFiles(host)).filter((error) => error instanceof StateError);
    const confirmed = errors.find(({ path }) => suspected.includes(path));
    suspected = errors.map(({ path }) => path);
    if (confirmed === undefined) return conditions.clear('stateFileDamaged');
    conditions.raise('stateFileDamaged', confirmed.message, remedyEvidence(confirmed.next));
  }

  async function checkDisk(): Promise<void> {
    const disk = await findUnusableDisk(host.config);
    if (disk === undefined) return conditions.clear('stateDiskUnusable');
    conditions.raise('stateDiskUnusable', disk.what, remedyEvidence(disk.next));
  }

  const isSettled = (): boolean =>
    suspected.length === 0 && conditions.find('stateDiskUnusable') === undefined;
  const loop = new Loop();
  loop.start(host.clock, {
    async iterate() {
      await checkDisk();
      await checkFiles();
    },
    delayMs: () => (isSettled() ? timers.stateCheckMs : Math.min(recheckMs, timers.stateCheckMs)),
    onError: (error) => host.log.error({ err: error }, 'cannot check the state files'),
  });
  return loop;
}

function remedyEvidence(remedy: string): DecisionEvidence | undefined {
  return remedy.length <= remedyCharsMax ? { remedy } : undefined;
}
