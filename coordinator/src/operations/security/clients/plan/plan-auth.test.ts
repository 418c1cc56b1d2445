import { expect, it } from 'vitest';
import type { Failure } from '../../../../base/failure.js';
import type { OwnCa } from '../../../../store/topology/schema/pki-settings.js';
import { etcdOf, patroniOf } from '../../../../testing/patroni.js';
import type { ClientApplication } from './access.js';
import { type AuthFacts, planAuthDisable, planAuthEnable } from './plan-auth.js';

const access = { enabled: false, users: [], roles: [], needsPasswords: false };
const kubernetes: ClientApplication = { name: 'k8s', hasCN: true, program: 'kube-apiserver' };

function facts(overrides: Partial<AuthFacts> = {}, version = '3.7.4'): AuthFacts {
  const member = { node: 'n0', endpoint: '', responds: true, healthy: true, why: '', memberId: '1' };
  return {
    access,
    applications: [],
    members: { members: [{ ...member, isLeader: true, version }], listed: [], alarms: [] },
    topology: { etcd: {}, pkiSettings: {} },
    unconfirmed: false,
    userFile: (name) => `/state/user-${name}.json`,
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
  expect(refusal(withRoles('k8s'))?.next).toMatch(/etcdctl user delete k8s .*\n.* certs client k8s\n/);
  expect(refusal(withRoles('k8s', 'root'))).toBeUndefined();
});

it.each<[ClientApplication, string]>([
  [{ name: 'db', hasCN: true, program: 'patroni' }, 'certs client db --no-cn'],
  [{ name: 'db', hasCN: false, program: 'patroni' }, 'certs client db --prefix "$'],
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

const handMade = { ...access, users: [{ name: 'pg', roles: ['pg'] }] };
const patroniNamed = (name: string): ClientApplication => ({ name, hasCN: false, program: 'patroni' });
const withPatroni = (isPaused: boolean, more: Partial<AuthFacts> = {}) =>
  facts({
    access: handMade,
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

it('creates users only for a recorded prefix, a running scope of that name, kube-apiserver and Prometheus', () => {
  const applications: ClientApplication[] = [
    patroniNamed('db'),
    kubernetes,
    { name: 'metrics', hasCN: true, program: 'prometheus' },
    { name: 'billing', hasCN: true, program: undefined, grant: ['/b/'] },
  ];
  const { users = [] } = planAuthEnable(withPatroni(false, { access, applications }));
  expect(users.map(({ grant }) => grant)).toEqual([['/service/db/'], 'root', [], ['/b/']]);
  const idle = withPatroni(false, { access, applications: [...applications, patroniNamed('db2')] });
  expect(refusal(idle)?.where).toEqual(['db2: etcd has no user db2']);
});

it('stops after it has generated a password, even if Patroni is paused, and continues on the next run', () => {
  const first = planAuthEnable(withPatroni(true, { access, applications: [patroniNamed('db')] }));
  expect(first.steps).toEqual([]);
  expect(first.hostSteps?.[0]).toContain('/state/user-db.json');
  const applications = [{ ...patroniNamed('db'), grant: ['/service/db/'], isManaged: true }];
  const created = { ...access, users: [{ name: 'db', roles: ['etcd-agent/db'] }] };
  expect(refusal(withPatroni(false, { access: created, applications }))?.next).toContain(
    '/state/user-db.json',
  );
  expect(planAuthEnable(withPatroni(true, { access: created, applications })).steps).toContain('enable');
});

it.each<[string, ClientApplication[], string]>([
  ['has no certificate', [], 'certs client db --for patroni > db.yml'],
  ['has a certificate of another name', [patroniNamed('pg')], 'certs client pg --prefix /service/db/\n'],
  [
    'has a mistyped prefix',
    [{ ...patroniNamed('db'), grant: ['/sevrice/db/'] }],
    'certs client db --for patroni --prefix /service/db/',
  ],
])('refuses if a running Patroni %s', (_, applications, advice) => {
  expect(refusal(withPatroni(true, { access, applications }))?.next).toContain(advice);
});

it("never creates the user that a member's certificate names", () => {
  const applications = [{ name: 'etcd', hasCN: true, program: undefined, grant: ['/a/'] }];
  expect(refusal(facts({ applications, memberNames: ['etcd'] }))?.where?.join()).toContain('would lend');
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

it('refuses a recorded prefix that reaches a sibling by accident', () => {
  const applications = [
    { ...patroniNamed('db1'), grant: ['/service/db1'] },
    { ...patroniNamed('db10'), grant: ['/service/db10/'] },
  ];
  expect(refusal(facts({ applications }))?.next).toContain('certs client db1 --prefix /service/db1/');
});
