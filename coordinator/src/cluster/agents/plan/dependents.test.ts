import type { DependentUnitView } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { dependentUnitWarnings } from './dependents.js';

function unitOn(node: string, state: DependentUnitView['state']) {
  return [{ node, units: [{ name: 'app.service', isBound: false, state, restart: 'none' } as const] }];
}

it('a removal that stops a running unit needs --disconnect-clients', () => {
  expect(() => dependentUnitWarnings(unitOn('n0', 'running'), ['n0'], false)).toThrow('would stop');
  expect(dependentUnitWarnings(unitOn('n0', 'running'), ['n0'], true)).toEqual([
    expect.stringMatching(/^warning: on n0, removing the member stops app.service.*\n.*Wants=/),
  ]);
});

it('a stopped unit, or one on a node that stays, does not block a removal', () => {
  expect(dependentUnitWarnings(unitOn('n0', 'stopped'), ['n0'], false)).toEqual([]);
  expect(dependentUnitWarnings(unitOn('n1', 'running'), ['n0'], false)).toHaveLength(1);
});
