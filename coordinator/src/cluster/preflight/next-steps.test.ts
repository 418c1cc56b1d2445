import { expect, it } from 'vitest';
import { preflightNextSteps } from './next-steps.js';

it('advice shared by several nodes is printed once, with each command on its own line', () => {
  const lost = { check: 'healing', result: 'warn', message: 'no quorum' } as const;
  const next = 'bring them back\nwhere their data is lost: coordinator recover --dry-run   # changes nothing';
  const findings = [
    { node: 'etcd0', ...lost, next },
    { node: 'etcd0', check: 'agent', result: 'ok', message: '1.0' } as const,
    { node: 'etcd1', ...lost, next },
    { node: 'etcd2', check: 'clock', result: 'warn', message: '2 s', next: 'chronyc makestep' } as const,
  ];
  expect(preflightNextSteps(findings)).toEqual([
    `etcd0, etcd1 healing:
  bring them back
  where their data is lost: coordinator recover --dry-run   # changes nothing`,
    'etcd2 clock: chronyc makestep',
  ]);
});
