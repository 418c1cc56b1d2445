import { expect, it } from 'vitest';
import { etcdOf, patroniOf } from '../../../../testing/patroni.js';
import type { ClientApplication } from './access.js';
import { planUser, type UserFacts, type UserRequest } from './plan-user.js';
import type { ClientProgram } from './settings.js';

const access = { enabled: true, users: [], roles: [], needsPasswords: false };
const application = (name: string, program?: ClientProgram): ClientApplication => ({
  name,
  program,
  hasCN: program !== 'patroni',
});
const plan = (subject: ClientApplication, request: UserRequest = {}, facts: Partial<UserFacts> = {}) =>
  planUser(subject, request, {
    ...{ access, isExpected: true, isBootstrapped: true, isRenewal: false },
    ...{ users: [], memberNames: ['etcd'], patroni: undefined },
    ...facts,
  });
const existing = (name: string, grant: string[] | 'root', isDefault?: true): Partial<UserFacts> => ({
  access: { ...access, users: [{ name, roles: [`etcd-agent/${name}`] }] },
  users: [{ username: name, password: 'secret', grant, isDefault }],
  granted: grant,
  isRenewal: true,
});
const running = (isPaused: boolean, usesJwt = false): Partial<UserFacts> => ({
  patroni: {
    search: { clusters: [patroniOf(['3.0.2'], { isPaused })], problem: null },
    etcd: { ...etcdOf('3.6.18'), authentication: 'enabled', usesJwt },
  },
});

it.each<[ClientProgram | undefined, unknown]>([
  ['patroni', ['/service/app/']],
  ['kube-apiserver', 'root'],
  ['prometheus', []],
  [undefined, ['/app/']],
])('the default grant for %s is %j, and --prefix replaces it', (program, grant) => {
  expect(plan(application('app', program))).toMatchObject({ grant });
  expect(plan(application('app', program), { prefixes: ['/a/', '/b/', '/a/'] })).toMatchObject({
    grant: ['/a/', '/b/'],
  });
});

it('a renewal keeps a chosen grant and the password, and a corrected --for withdraws a default', () => {
  const unchanged = { setsPassword: false, revokesOtherPrefixes: false, revokesRoot: false };
  expect(plan(application('db', 'patroni'), {}, existing('db', ['/db/']))).toMatchObject({
    grant: ['/db/'],
    update: unchanged,
  });
  expect(plan(application('db', 'patroni'), {}, existing('db', 'root', true))).toMatchObject({
    grant: ['/service/db/'],
    update: { setsPassword: false, revokesRoot: true },
  });
});

it.each(['service', 'registry', 'etcd-agent', 'pg'])(
  "the default for %s is refused, because it has another application's keys",
  (name) => {
    expect(() => plan(application(name), {}, { users: [{ username: 'db', grant: ['/pg/db/'] }] })).toThrow(
      'includes the keys of',
    );
  },
);

it('a prefix without a final slash may not reach a sibling by accident', () => {
  const users = [{ username: 'db10', grant: ['/service/db10/'] }];
  const withPrefix = (prefix: string) =>
    plan(application('db1', 'patroni'), { prefixes: [prefix] }, { users });
  expect(() => withPrefix('/service/db1')).toThrow('also matches /service/db10/');
  expect(withPrefix('/service/db1/')).toMatchObject({ warnings: [] });
  expect(withPrefix('/service/')).toMatchObject({ warnings: [expect.stringContaining('db10')] });
});

it.each(['', ' /a/', '/a/\r', '/a/*', '/a/,/b/', 'x'.repeat(1_025)])(
  'a mistyped prefix is a usage error (%#)',
  (prefix) => {
    expect(() => plan(application('app'), { prefixes: [prefix] })).toThrow(/^--prefix /);
  },
);

it.each(['root', 'etcd'])(
  'the name %s is refused only with authentication, even if etcd is unreachable',
  (name) => {
    expect(() => plan(application(name))).toThrow('cannot issue');
    expect(() => plan(application(name), {}, { access: undefined })).toThrow('cannot issue');
    expect(plan(application(name), {}, { access: { ...access, enabled: false } }).kind).toBe('disabled');
  },
);

it('a user that was created by hand is never changed, and its certificate stays renewable', () => {
  const facts = {
    access: {
      ...access,
      users: [
        { name: 'root', roles: ['root'] },
        { name: 'app', roles: [] },
      ],
    },
    isRenewal: true,
  };
  expect([plan(application('app'), {}, facts).kind, plan(application('root'), {}, facts).kind]).toEqual([
    'manual',
    'manual',
  ]);
  expect(() => plan(application('app'), { prefixes: ['/a/'] }, facts)).toThrow('created by hand');
  expect(() => plan(application('app', 'patroni'), { newPassword: true }, facts)).toThrow('created by hand');
  const interrupted = { ...facts, access: { ...facts.access, roles: ['etcd-agent/app'] } };
  expect(plan(application('app'), {}, interrupted).kind).toBe('managed');
});

it('a running Patroni keeps its keys, and gets a new password only while it is paused', () => {
  const change = (request: UserRequest, isPaused = false) =>
    plan(application('db', 'patroni'), request, {
      ...existing('db', ['/service/db/']),
      ...running(isPaused),
    });
  expect(change({})).toMatchObject({ warnings: [] });
  expect(() => change({ prefixes: ['/service/bd/'] }, true)).toThrow('would lose access to /service/db/');
  expect(() => change({ newPassword: true })).toThrow('can demote');
  expect(change({ newPassword: true }, true)).toMatchObject({
    patroniSteps: expect.arrayContaining(['patronictl resume --wait db']),
  });
});

it("a new user needs a pause of another team's old Patroni only with JWT tokens", () => {
  expect(plan(application('app'), {}, running(false))).toMatchObject({ warnings: [] });
  expect(() => plan(application('app'), {}, running(false, true))).toThrow('can demote');
});

it('a user whose record is lost keeps its keys and its password', () => {
  const facts = { ...existing('db', ['/service/db/', '/more/']), ...running(false), users: [] };
  expect(plan(application('db', 'patroni'), {}, facts)).toMatchObject({
    grant: facts.granted,
    update: { setsPassword: false },
  });
  expect(() => plan(application('db', 'patroni'), { newPassword: true }, facts)).toThrow('can demote');
});

it('a renewal invents no login for a running Patroni of another name', () => {
  const facts = { ...running(false), isRenewal: true };
  expect([
    plan(application('pg', 'patroni'), {}, facts).kind,
    plan(application('db', 'patroni'), {}, facts).kind,
  ]).toEqual(['manual', 'managed']);
});

it("a revoked application gets its keys back, unless they include another application's", () => {
  const reissue = (grant: string[]) =>
    plan(application('app'), {}, { users: [{ username: 'app', grant, isRevoked: true }] });
  expect(reissue(['/orders/'])).toMatchObject({ grant: ['/orders/'], update: { setsPassword: true } });
  expect(() => reissue(['/'])).toThrow('includes the keys of');
});

it('the advice to keep a withdrawn default also keeps the new one', () => {
  expect(plan(application('db', 'patroni'), {}, existing('db', ['/db/'], true))).toMatchObject({
    warnings: [expect.stringContaining('--prefix /service/db/ --prefix /db/ > db.yml')],
  });
});
