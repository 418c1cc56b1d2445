import { expect, it } from 'vitest';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { Failure } from '../../../base/failure.js';
import type { DesiredHostState } from '../../setup/install-agent/plan/plan.js';
import { parseHostProbe } from '../../setup/install-agent/plan/probe.js';
import { planHostSetup } from './plan-host.js';

const bare = [
  'begin 1',
  'os.id debian',
  'machine x86_64',
  'libc glibc 2.36',
  'init systemd',
  'systemd systemd 252',
  'root root',
  'program dpkg',
  'program apt-get',
  'end 1',
];
const file = { kind: 'deb', version: '0.2.0-1', machine: 'x86_64', path: '/a.deb', sha256: '0' } as const;
const member = (clusterId: string) => [
  'deb 0.2.0-1 install ok installed',
  'unit.active active',
  'unit.enabled enabled',
  `status { "identity": { "cluster": "c", "node": "n" }, "spec": { "clusterId": "${clusterId}" } }`,
];

/** Returns the kinds of the planned steps, or the exit status of the refusal. With `addedBy`, returns its advice. */
function plan(lines: readonly string[], desired: Partial<DesiredHostState> = {}, addedBy?: string) {
  const result = planOrRefusal(lines, desired, addedBy);
  if (Array.isArray(result)) return result;
  return addedBy === undefined ? result.exit : result.next;
}

function planOrRefusal(lines: readonly string[], desired: Partial<DesiredHostState>, addedBy?: string) {
  const output = [...bare, ...lines].map((line) => `probe ${line}`).join('\n');
  const reading = parseHostProbe(output);
  if (reading.kind !== 'probe') throw new Error(reading.why);
  const source = { kind: 'files', files: [file] } as const;
  try {
    return planHostSetup({
      probe: reading.probe,
      output,
      desired: {
        cluster: 'c',
        node: 'n',
        source,
        enrolled: false,
        tokenOut: undefined,
        bootstrapped: true,
        ...desired,
      },
      hasPackage: true,
      installsEtcd: false,
      clusterId: 'aa',
      busyPorts: [],
      addedBy,
    }).steps.map(({ kind }) => kind);
  } catch (error) {
    return (error as Failure).parts;
  }
}

it('installs and enrolls a new host, and leaves an existing member unchanged', () => {
  expect(plan([])).toEqual(['copy', 'install', 'token', 'enable', 'answer']);
  expect(plan([...member('aa'), 'etcd.active active'], { enrolled: true })).toEqual([]);
});

it('re-enrolls a host that was removed from this cluster, but refuses a member of another cluster with the same names', () => {
  expect(plan(member('aa'))).toEqual(['token', 'answer']);
  expect(plan(member('bb'))).toBe('refused');
});

it.each([
  [
    'is added to a running cluster',
    { cluster: 'd', node: 'm' },
    /only one member.* member remove n with the other/,
  ],
  ['is added to a running cluster of the same name', {}, /only one member.* member remove n with the other/],
  ['is named for a new cluster', { cluster: 'd', bootstrapped: false }, /only one member/],
  ['was a member of this one', { cluster: 'd', node: 'm', enrolled: true }, /reused: .* member remove m/],
])('does not advise adopting the cluster of a host that %s', (_, desired, next) => {
  const refusal = planOrRefusal(member('bb'), desired);
  expect(refusal).toMatchObject({
    exit: 'refused',
    what: expect.stringContaining('the host belongs to another cluster: it is enrolled as n in c'),
    next: expect.stringMatching(next),
  });
  expect(refusal).not.toMatchObject({ next: expect.stringContaining('adopt') });
});

it('allows for a lost state directory if the cluster has the same name and this one has not bootstrapped it', () => {
  expect(planOrRefusal(member('bb'), { bootstrapped: false })).toMatchObject({
    next: expect.stringMatching(/a new cluster, a host can run only one member.*adopt the cluster again/s),
  });
});

it('refuses a host that runs another etcd', () => {
  expect(plan(['etcd.active active'])).toBe('refused');
  expect(plan(['etcd.active inactive'])).toContain('install');
});

it('refuses a host that would have no etcd binary', () => {
  expect(plan(['etcd.missing 1'])).toBe('refused');
});

it('refuses a reinstalled member until the operator has created a token for it', () => {
  expect(plan([], { enrolled: true })).toBe('refused');
  expect(plan([], { enrolled: true, tokenOut: { expiresAt: 'later', bound: false } })).toContain('token');
});

it('advises adding the node first if a new host reuses the name of a removed node', () => {
  expect(plan([], { enrolled: true }, 'c.yaml')).toBe(
    `give the node a new name, or add it first: ${coordinator()} apply -f c.yaml --no-converge\nthen: ${coordinator()} token n --replace > /dev/null, then rerun this command to deliver the token`,
  );
  expect(plan([], {}, 'c.yaml')).toContain('token');
  expect(plan(member('aa'), { enrolled: true }, 'c.yaml')).toEqual([]);
});
