/** Tests which installation steps are planned for a given host state. */
import { describe, expect, it } from 'vitest';
import { type AgentInstallPlan, type DesiredHostState, type LocalPackage, planAgentInstall } from './plan.js';
import type { HostProbe } from './probe.js';

const deb: LocalPackage = { kind: 'deb', version: '0.2.0', machine: 'x86_64', path: '/p.deb', sha256: 'aa' };
const rpm: LocalPackage = {
  kind: 'rpm',
  version: '0.2.0-1',
  machine: 'x86_64',
  path: '/p.rpm',
  sha256: 'bb',
};
const source = { kind: 'files', files: [deb, rpm] } as const;

const fresh: HostProbe = {
  os: { id: 'debian', like: [], name: 'Debian GNU/Linux 12' },
  machine: 'x86_64',
  glibc: '2.36',
  systemd: 252,
  programs: ['dpkg', 'apt-get'],
  root: { kind: 'root' },
  installed: { deb: undefined, rpm: undefined },
  unit: { active: false, enabled: false },
  status: { kind: 'absent' },
};
const ours = { cluster: 'c', node: 'n0' };
const enrolledHost: HostProbe = {
  ...fresh,
  installed: { deb: '0.2.0', rpm: undefined },
  unit: { active: true, enabled: true },
  status: { kind: 'known', identity: ours, joinToken: undefined },
};
const desired: DesiredHostState = {
  ...ours,
  source,
  enrolled: false,
  tokenOut: undefined,
  bootstrapped: false,
};
const rocky = {
  os: { id: 'rocky', like: ['rhel', 'centos'], name: 'Rocky Linux 9' },
  programs: ['rpm', 'dnf', 'yum'],
};

const plan = (probe: Partial<HostProbe> = {}, desiredOverrides: Partial<DesiredHostState> = {}) =>
  planAgentInstall({ ...fresh, ...probe }, { ...desired, ...desiredOverrides });
const stepsOf = (planned: AgentInstallPlan) =>
  planned.kind === 'refuse'
    ? `refused: ${planned.what}`
    : planned.steps
        .map((step) =>
          'by' in step ? `${step.kind} ${step.by}` : 'which' in step ? `token ${step.which}` : step.kind,
        )
        .join(', ');

describe('the package', () => {
  it('is copied and installed on a new host before the agent is enrolled, enabled and checked', () => {
    expect(stepsOf(plan())).toBe('copy, install apt, token new, enable, answer');
    expect(stepsOf(plan(rocky))).toBe('copy, install dnf, token new, enable, answer');
    expect(stepsOf(plan({ ...rocky, programs: ['rpm', 'yum'] }))).toContain('install yum');
  });

  it("uses the distribution's native format if the host supports both", () => {
    expect(stepsOf(plan({ programs: ['dpkg', 'apt-get', 'rpm', 'dnf'] }))).toContain('install apt');
    const onlyRpm = { source: { kind: 'files', files: [rpm] } } as const;
    expect(stepsOf(plan({ programs: ['dpkg', 'apt-get', 'rpm', 'dnf'] }, onlyRpm))).toContain('install dnf');
  });

  it('is upgraded only in the format that is installed', () => {
    const host = {
      programs: ['dpkg', 'apt-get', 'rpm', 'dnf'],
      installed: { deb: undefined, rpm: '0.1.0-1' },
    };
    expect(stepsOf(plan(host))).toContain('install dnf');
    expect(stepsOf(plan(host, { source: { kind: 'files', files: [deb] } }))).toContain(
      'needs a .rpm package',
    );
  });

  it('is not reinstalled on an enrolled host that has the same version', () => {
    const planned = planAgentInstall(enrolledHost, { ...desired, enrolled: true });
    expect(planned).toEqual({
      kind: 'steps',
      steps: [{ kind: 'answer' }],
      kept: ['etcd-agent 0.2.0', 'enrolled', 'runs'],
    });
  });

  it('is upgraded without re-enrolling the host', () => {
    const older = { ...enrolledHost, installed: { deb: '0.1.9', rpm: undefined } };
    expect(stepsOf(planAgentInstall(older, { ...desired, enrolled: true }))).toBe(
      'copy, install apt, enable, answer',
    );
  });

  it('is never downgraded', () => {
    expect(stepsOf(plan({ installed: { deb: '0.10.0', rpm: undefined } }))).toMatch(
      /refused: .*0\.10\.0.*newer than 0\.2\.0/,
    );
  });

  it('is installed from a repository on request, and only once', () => {
    const repository = { source: { kind: 'repository' } } as const;
    expect(stepsOf(plan(rocky, repository))).toBe('installFromRepository dnf, token new, enable, answer');
    expect(stepsOf(planAgentInstall(fresh, { ...desired, ...repository }, true))).toBe(
      'token new, enable, answer',
    );
  });
});

describe('the join token', () => {
  const tokenOut = { expiresAt: '2030-01-01T00:00:00.000Z', bound: false };
  const known = (identity: typeof ours | undefined, joinToken?: { node: string; expiresAt: string }) =>
    ({ status: { kind: 'known', identity, joinToken } }) as const;

  it('is reused if one is outstanding', () => {
    expect(stepsOf(plan({}, { tokenOut }))).toContain('token out');
  });

  it('is not sent again if the host already has it', () => {
    const withToken = known(undefined, { node: 'n0', expiresAt: tokenOut.expiresAt });
    expect(stepsOf(plan(withToken, { tokenOut }))).not.toContain('token');
    const older = known(undefined, { node: 'n0', expiresAt: '2029-01-01T00:00:00.000Z' });
    expect(stepsOf(plan(older, { tokenOut }))).toContain('token out');
  });

  it('is not needed if enrollment was interrupted after the agent received its certificate', () => {
    expect(
      stepsOf(plan(known(ours), { tokenOut: { ...tokenOut, bound: true }, enrolled: true })),
    ).not.toContain('token');
  });

  it('is newly created for a host that this coordinator has not enrolled', () => {
    expect(stepsOf(plan(known(ours), { enrolled: false }))).toContain('token new');
  });

  it('must be created by the operator for a cluster member that has lost its identity', () => {
    const lost = { enrolled: true, bootstrapped: true };
    const planned = plan(known(undefined), lost);
    expect(planned).toMatchObject({
      kind: 'refuse',
      next: expect.stringContaining('coordinator token n0 --replace'),
    });
    expect(stepsOf(plan(known(undefined), { ...lost, tokenOut }))).toContain('token out');
  });
});

it.each<[string, Partial<HostProbe>, RegExp, RegExp]>([
  ['another CPU architecture', { machine: 'riscv64' }, /is riscv64.*for x86_64/, /--package/],
  ['no systemd', { systemd: undefined }, /PID 1/, /etcd-agent run/],
  ['an old systemd', { systemd: 219 }, /systemd 219; version 239/, /upgrade/],
  ['an old glibc', { glibc: '2.17' }, /glibc 2\.17.*2\.28/, /upgrade/],
  ['another C library', { glibc: undefined }, /no glibc/, /upgrade/],
  ['no package manager', { programs: ['rpm'] }, /no supported package manager/, /manually/],
  [
    'no matching package',
    { ...rocky, programs: ['dpkg', 'apt-get'], os: rocky.os, machine: 'aarch64' },
    /aarch64/,
    /--package/,
  ],
  [
    'no sudo',
    { root: { kind: 'none', user: 'ann', said: '' } },
    /ann is not root.*sudo is not installed/,
    /--user root, .*--manual/,
  ],
  [
    'sudo-rs that requires a password',
    { root: { kind: 'none', user: 'ann', said: 'sudo-rs: interactive authentication is required' } },
    /password for ann/,
    /NOPASSWD/,
  ],
  [
    'sudo that requires a password',
    { root: { kind: 'none', user: 'ann', said: 'sudo: a password is required' } },
    /password for ann/,
    /NOPASSWD/,
  ],
  [
    'sudo that requires a terminal',
    { root: { kind: 'none', user: 'ann', said: 'sudo: sorry, you must have a tty to run sudo' } },
    /terminal/,
    /!requiretty/,
  ],
  [
    'an agent whose status command fails',
    { status: { kind: 'failed', said: 'listne' }, installed: { deb: '0.1.0-1', rpm: undefined } },
    /listne/,
    /agent\.yaml/,
  ],
  [
    'an agent of another cluster',
    { status: { kind: 'known', identity: { cluster: 'other', node: 'n0' }, joinToken: undefined } },
    /n0 in cluster other/,
    /right host/,
  ],
  [
    'the identity of another node',
    { status: { kind: 'known', identity: { cluster: 'c', node: 'n1' }, joinToken: undefined } },
    /n1 in cluster c/,
    /right host/,
  ],
])('refuses a host with %s and suggests a next step', (_, probe, what, next) => {
  expect(plan(probe)).toMatchObject({
    kind: 'refuse',
    what: expect.stringMatching(what),
    next: expect.stringMatching(next),
  });
});

it('reinstalls the agent if a power cut left a broken executable and no installed package', () => {
  expect(
    plan({
      status: { kind: 'failed', said: 'node: not found' },
      installed: { deb: undefined, rpm: undefined },
    }),
  ).toMatchObject({
    kind: 'steps',
    steps: expect.arrayContaining([expect.objectContaining({ kind: 'install' })]),
  });
});

describe("a host that runs another coordinator's member", () => {
  const running = (cluster: string, node = 'n0'): HostProbe => ({
    ...enrolledHost,
    status: { kind: 'known', identity: { cluster, node }, joinToken: undefined, hasMember: true },
  });

  it.each(['c', 'other'])('in cluster %s is re-enrolled only with --replace-coordinator', (cluster) => {
    expect(plan(running(cluster))).toMatchObject({
      kind: 'refuse',
      next: expect.stringContaining('--replace-coordinator'),
    });
    expect(plan(running(cluster), { replacesCoordinator: true })).toMatchObject({
      steps: [{ kind: 'token', which: 'new', replacesCoordinator: true }, { kind: 'answer' }],
    });
  });

  it('is refused despite --replace-coordinator if its node name differs or this coordinator already has a cluster', () => {
    expect(plan(running('c', 'n1'), { replacesCoordinator: true }).kind).toBe('refuse');
    expect(plan(running('other'), { replacesCoordinator: true, bootstrapped: true }).kind).toBe('refuse');
  });

  it('is left unchanged once it has been re-enrolled', () => {
    expect(stepsOf(plan(running('c'), { replacesCoordinator: true, enrolled: true }))).toBe('answer');
  });
});

it.each<[string, Partial<DesiredHostState>]>([
  ['a token was used, without --replace-coordinator', { tokenOut: { expiresAt: '', bound: true } }],
  ['this coordinator has enrolled the node elsewhere', { replacesCoordinator: true, enrolled: true }],
])('a host of another cluster is not taken over if %s', (_, change) => {
  expect(stepsOf(plan(enrolledHost, { cluster: 'other', ...change }))).toContain('already enrolled');
});

it('--replace-coordinator has no effect once the cluster is bootstrapped', () => {
  expect(JSON.stringify(plan({}, { replacesCoordinator: true, bootstrapped: true }))).not.toContain(
    'replacesCoordinator',
  );
});
