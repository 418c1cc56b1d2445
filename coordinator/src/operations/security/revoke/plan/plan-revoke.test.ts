import { expect, it } from 'vitest';
import type { Failure } from '../../../../base/failure.js';
import { planRevoke, type RevokeFacts } from './plan-revoke.js';

const issued = (name: string, serial: string, chain: string[] = []) => ({
  name,
  serial,
  chain,
  isRevoked: false,
});
const applications = [
  issued('app', 'abcdef01'),
  issued('app', 'abcdef02'),
  issued('operator', '1000'),
  issued('facade', '07'),
  issued('db', 'facade01'),
];

/** Returns the serial numbers, or the exit code if the request is refused. */
function plan(which: string | undefined, facts: Partial<RevokeFacts> = {}) {
  const all = {
    applications,
    operator: ['0a'],
    needed: [],
    nodes: ['n0'],
    scheduled: { nodes: [], serials: [] },
    ...facts,
  };
  try {
    return planRevoke(which === undefined ? { kind: 'operator' } : { kind: 'application', which }, all)
      .serials;
  } catch (error) {
    return (error as Failure).parts.exit;
  }
}

it.each([
  ['app', ['abcdef01', 'abcdef02']],
  ['AB:CD:EF:02', ['abcdef02']],
  ['facade0', ['facade01']],
  ['facade', ['07']],
  ['1000', ['1000']],
  ['operator', ['1000']],
  [undefined, ['0a']],
  ['abcdef', 'usage'],
  ['faca', 'usage'],
  ['', 'usage'],
])('revoking by the name or serial number %j yields the serial numbers or error %j', (which, expected) =>
  expect(plan(which)).toEqual(expected),
);

it('refuses to revoke a serial number that the cluster or another application still needs', () => {
  expect(plan('operator', { needed: ['1000'] })).toBe('refused');
  expect(plan(undefined, { needed: ['0a'] })).toBe('refused');
  for (const other of [issued('other', '1000'), issued('other', '1001', ['1000'])])
    expect(plan('operator', { applications: [...applications, other] })).toBe('refused');
});

it('revokes a monitoring certificate even if etcd ignores client certificates', () => {
  const monitor = { ...issued('monitor/app', '0b'), isMonitor: true };
  const facts = { applications: [...applications, monitor], areIgnored: true };
  expect([plan('monitor/app', facts), plan('app', facts)]).toEqual([['0b'], 'refused']);
});
