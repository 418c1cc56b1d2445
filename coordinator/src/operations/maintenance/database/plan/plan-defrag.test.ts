import { expect, it } from 'vitest';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { planDefrag } from './plan-defrag.js';

const members = ['n0', 'n1', 'n2'].map((node) => ({
  node,
  memberId: node,
  endpoint: '',
  why: '',
  healthy: node !== 'n1',
  responds: node !== 'n1',
  isLeader: node === 'n0',
}));
const plan = (nodes: string[], yes: boolean) =>
  planDefrag({ members, listed: [], alarms: [] }, { nodes, yes, force: false });
const refusal = (advice: object) =>
  expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused', ...advice }) });

it('defragmenting the cluster while a member is down requires --yes, and then skips that member', () => {
  expect(() => plan([], false)).toThrow(
    refusal({
      next: [
        `${coordinator()} status; once the cluster is healthy: ${rerunCommand()}`,
        `if the database is too large for a repair to proceed, defragment the healthy members: ${coordinator()} defrag --yes --allow-downtime   # may block writes for several seconds`,
      ].join('\n'),
    }),
  );
  expect(plan([], true)).toEqual({ nodes: ['n0', 'n2'], skipped: ['n1'] });
});

it.each([true, false])(
  'defragmenting an explicitly named member that is down is refused without suggesting --yes (--yes given: %s)',
  (yes) => {
    expect(() => plan(['n1', 'n2'], yes)).toThrow(refusal(refusalAdvice.onlyWhenHealthy()));
  },
);
