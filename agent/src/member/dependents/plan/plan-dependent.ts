/** Decides what happens to a unit that was running when etcd stopped, now that etcd serves again. */
import type { DependentUnit } from '@etcd-agent/platform';
import { dependentStartMsMax } from '@etcd-agent/protocol';

export type Tracking =
  /** The stop of etcd should not have reached it. If it has stopped cleanly, an operator wanted that. */
  | { readonly kind: 'unaffected' }
  /** systemd has stopped it, or may have. */
  | { readonly kind: 'stopped' }
  /** The agent has requested its start. */
  | { readonly kind: 'starting'; readonly sinceMs: number }
  | { readonly kind: 'failed' };

/** A simple service counts as active at once, so it must stay active for this long. */
const settleMs = 2_000;

export function planDependent(
  tracking: Tracking,
  { state, activeMs }: Pick<DependentUnit, 'state' | 'activeMs'>,
  nowMs: number,
): 'forget' | 'start' | 'wait' | 'fail' {
  if (state === 'masked' || (state === 'running' && activeMs >= settleMs)) return 'forget';
  const isDown = state === 'stopped' || state === 'failed';
  switch (tracking.kind) {
    case 'unaffected':
      if (state === 'stopped') return 'forget';
      return state === 'failed' ? 'start' : 'wait';
    case 'stopped':
      // systemd queues the start behind a stop that is still in progress.
      return 'start';
    case 'starting':
      return isDown || nowMs - tracking.sinceMs > dependentStartMsMax ? 'fail' : 'wait';
    case 'failed':
      return 'wait';
  }
}
