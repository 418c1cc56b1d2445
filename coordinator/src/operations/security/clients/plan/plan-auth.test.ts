import { expect, it } from 'vitest';
import type { Failure } from '../../../../base/failure.js';
import type { OwnCa } from '../../../../store/topology/schema/pki-settings.js';
import { etcdOf, patroniOf } from '../../../../testing/patroni.js';
import type { ClientApplication } from './access.js';
import { type AuthFacts, planAuthDisable, planAuthEnable } from './plan-auth.js';

const access = { enabled: false, users: [], needsPasswords: false };
const kubernetes: ClientApplication = { name: 'k8s', hasCN: true, program: 'kube-apiserver' };

function facts(overrides: Partial<AuthFacts> = {}, version = '3.7.4'): AuthFacts {
  const member = { node: 'n0', endpoint: '', responds: true, healthy: true, why: '', memberId: '1' };
  return {
    access,
    applications: [],
    members: { members: [{ ...member, isLeader: true, version }], listed: [], alarms: [] },
    topology: { etcd: {}, pkiSettings: {} },
    unconfirmed: false,
    ...overrides,
  };
}

function refusal(given: AuthFacts): Failure['parts'] | undefined {
  try {
    planAuthEnable(given);
    return undefined;
  } catch (error) {
    expect(error).toMatchObject({ parts: { exit: 'refused' } });
    return (error as Failure).parts;
  }
}

it('kube-apiserver needs the root role', () => {
  const withRoles = (...roles: string[]) =>
    facts({ applications: [kubernetes], access: { ...access, users: [{ name: 'k8s', roles }] } });
  expect(refusal(withRoles('k8s'))?.next).toContain('etcdctl user grant-role k8s root');
  expect(refusal(withRoles('k8s', 'root'))).toBeUndefined();
});

it.each<[ClientApplication, string]>([
  [{ name: 'db', hasCN: true, program: 'patroni' }, 'certs client db --no-cn'],
  [{ name: 'db', hasCN: false, program: 'patroni' }, '--prefix=true /service/'],
  [{ ...kubernetes, hasCN: false }, 'certs client k8s --cn'],
])('refuses to enable authentication if that would lock out the application %j', (application, advice) => {
  expect(refusal(facts({ applications: [application] }))?.next).toContain(advice);
});

it.each(['3.4.20', '3.4.21', '3.5.5'])(
  'refuses to enable authentication on etcd %s, but can disable it',
  (version) => {
    expect(refusal(facts({}, version))?.what).toContain('becomes inconsistent');
    expect(planAuthDisable(facts({ access: { ...access, enabled: true } }, version)).steps).toContain(
      'disable',
    );
  },
);

it.each([
  ['3.4.45', '3.5.37'],
  ['3.5.36', '3.5.37'],
  ['3.6.17', '3.6.18'],
  ['3.7.4', '3.7.5'],
])(
  'enabling authentication warns about flawed permission checks in etcd %s, but not in the fixed release %s',
  (version, fixed) => {
    expect(planAuthEnable(facts({}, version)).warnings).toEqual([expect.stringContaining(fixed)]);
    expect(planAuthEnable(facts({}, fixed)).warnings).toEqual([]);
  },
);

it('enabling authentication warns about the v2 API, and that an operator-supplied CA could issue a certificate for root', () => {
  expect(planAuthEnable(facts({}, '3.3.25')).warnings.join()).toContain('v2 API');
  const topology = {
    etcd: { options: { ETCD_ENABLE_V2: 'true' } },
    pkiSettings: { own: { etcd: {} as OwnCa } },
  };
  expect(planAuthEnable(facts({ topology }, '3.5.37')).warnings.join()).toMatch(/v2 API.*common name root/);
});

it('refuses to enable authentication if an agent has no client certificate', () => {
  const agents = { failure: undefined, withoutCertificate: ['n0'], clientHosts: [] };
  expect(refusal(facts({ agents }))?.next).toContain('certs renew');
});

it.each([true, false])(
  'if authentication is already as requested (enabled: %s), the plan is empty unless a restore left the setting unconfirmed',
  (enabled) => {
    const plan = enabled ? planAuthEnable : planAuthDisable;
    const same = facts({ access: { ...access, enabled } });
    expect([plan(same).steps, plan({ ...same, unconfirmed: true }).steps]).toEqual([[], ['confirm']]);
  },
);

it('refuses to enable authentication during a minor upgrade', () => {
  const members = [...facts().members.members, ...facts({}, '3.6.18').members.members];
  expect(refusal(facts({ members: { members, listed: [], alarms: [] } }))?.what).toContain(
    'members run etcd',
  );
});

const withPatroni = (isPaused: boolean, more: Partial<AuthFacts> = {}) =>
  facts({
    patroni: {
      search: { clusters: [patroniOf(['3.0.2'], { isPaused })], problem: null },
      etcd: etcdOf('3.7.4'),
    },
    ...more,
  });

it('refuses to demote a Patroni primary, and has its pause precede its password', () => {
  expect(refusal(withPatroni(false))?.next).toMatch(
    /^# .*PATRONICTL_CONFIG_FILE.*\npatronictl pause --wait db\n.*set username and password.*\n.*\n.*systemctl restart patroni[\s\S]*resume --wait db\nor: .*--disconnect-clients/,
  );
  expect(planAuthEnable(withPatroni(false), true).steps).toContain('enable');
});

it('disabling authentication is never refused, but warns that an older Patroni must lose its password', () => {
  expect(planAuthDisable(withPatroni(false, { access: { ...access, enabled: true } }))).toMatchObject({
    steps: ['disable', 'confirm'],
    patroniConflicts: [{ id: 'loginWhileDisabled' }],
  });
});

it.each([
  ['db', '/service/db/'],
  ['patroni', '/service/'],
])('the Patroni user %s is granted %s', (name, prefix) => {
  const applications = [{ name, hasCN: false, program: 'patroni' as const }];
  expect(refusal(withPatroni(false, { applications }))?.next).toContain(`--prefix=true ${prefix} &&`);
});

it('a certificate with a common name gets a warning about the gateway, also before its user is created', () => {
  const applications = [{ name: 'app', hasCN: true, program: undefined }];
  const users = [{ name: 'app', roles: ['app'] }];
  const warning = /certificates of app .*HTTP 400.*--no-cn/;
  expect(refusal(facts({ applications }))?.cause).toMatch(warning);
  expect(planAuthEnable(facts({ applications, access: { ...access, users } })).warnings.join()).toMatch(
    warning,
  );
});
