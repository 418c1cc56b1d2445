/** The expected conflicts are those that Patroni's own etcd client shows against these etcd releases. */
import type { RunningPatroni } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { etcdOf, patroniOf } from '../../../testing/patroni.js';
import { findConflictsOfChange, findPatroniConflicts, guardPatroniConflicts } from './conflicts.js';
import type { EtcdSetup } from './facts.js';

const enabled = { authentication: 'enabled' } as const;
const anonymous = { ...enabled, gatewayHasIdentity: false };
const conflicts = (clusters: RunningPatroni[], before: EtcdSetup, after = before, sendsSigterm = false) =>
  findPatroniConflicts({ clusters, problem: null }, { before, after, sendsSigterm });
const summary = (...args: Parameters<typeof conflicts>) =>
  conflicts(...args).map(({ id, severity }) => `${id} ${severity}`);

test.each([
  ['3.0.2', '3.6.18', 'renewalWithoutLogin blocks'],
  ['3.3.8', '3.5.37', 'renewalWithoutLogin blocks'],
  ['4.0.7', '3.4.43', 'renewalWithoutLogin blocks'],
  ['4.1.0', '3.7.5', 'renewalWithoutLogin blocks'],
  ['3.3.9', '3.6.18', 'missingCredentials blocks'],
  ['4.0.8', '3.6.18', 'missingCredentials blocks'],
  ['4.1.1', '3.6.18', 'missingCredentials blocks'],
  ['5.0.0', '3.6.18', 'missingCredentials blocks'],
  ['3.0.2', '3.5.27', 'missingCredentials blocks'],
  ['3.0.2', '3.4.23', 'missingCredentials blocks'],
])('enabling authentication with Patroni %s on etcd %s: %s', (patroni, etcd, expected) => {
  expect(summary([patroniOf([patroni])], etcdOf(etcd), etcdOf(etcd, enabled))[0]).toBe(expected);
});

test('a pause lifts the refusal, but the steps still restart and resume Patroni', () => {
  const paused = patroniOf(['3.0.2'], { isPaused: true });
  expect(conflicts([paused], etcdOf('3.6.18'), etcdOf('3.6.18', enabled)).slice(0, 1)).toMatchObject([
    {
      severity: 'warning',
      before: [expect.stringContaining('set username and password')],
      after: [
        expect.stringContaining('systemctl restart patroni'),
        'sleep 30',
        expect.any(String),
        'patronictl resume --wait db',
      ],
    },
  ]);
});

test.each<[string, EtcdSetup, EtcdSetup]>([
  ['an upgrade', etcdOf('3.5.16', anonymous), etcdOf('3.5.37', anonymous)],
  ['a topology change', etcdOf('3.5.37', enabled), etcdOf('3.5.37', anonymous)],
  ['enabling authentication', etcdOf('3.5.37', { gatewayHasIdentity: false }), etcdOf('3.5.37', anonymous)],
  ['no change', etcdOf('3.5.37', anonymous), etcdOf('3.5.37', anonymous)],
])(
  'a member list that needs a login blocks the change that causes it (%s), and names only the older members',
  (change, before, after) => {
    expect(conflicts([patroniOf(['4.1.6', '3.0.2'])], before, after)).toContainEqual(
      expect.objectContaining({
        id: 'memberListWithoutLogin',
        severity: change === 'no change' ? 'warning' : 'blocks',
        message: expect.stringContaining('/service/db/ (pg1 3.0.2):'),
        before: [
          'patronictl pause --wait db',
          expect.stringContaining('systemctl restart patroni'),
          'sleep 30',
          expect.stringContaining('patronictl list db'),
          'patronictl resume --wait db',
        ],
      }),
    );
  },
);

test.each<[string, string, EtcdSetup, string[]]>([
  ['authentication', '3.0.2', etcdOf('3.6.18', enabled), ['renewalWithStaleToken warning']],
  ['authentication', '4.0.8', etcdOf('3.6.18', enabled), []],
  ['authentication on an older etcd', '3.0.2', etcdOf('3.5.16', enabled), []],
  ['no users', '3.0.2', etcdOf('3.6.18'), []],
  [
    'users without authentication',
    '3.0.2',
    etcdOf('3.6.18', { authentication: 'disabled' }),
    ['loginWhileDisabled warning'],
  ],
  ['the same on an official 3.5', '3.0.2', etcdOf('3.5.37', { authentication: 'disabled' }), []],
  [
    'the same on a packaged 3.5',
    '3.0.2',
    etcdOf('3.5.16', { authentication: 'disabled', mayBePackaged: true }),
    ['loginWhileDisabled warning'],
  ],
  ['a member list for root only', '4.1.6', etcdOf('3.6.9', enabled), ['memberListForRootOnly warning']],
  [
    'an unknown version',
    'devel',
    etcdOf('3.6.18', anonymous),
    ['memberListWithoutLogin warning', 'renewalWithStaleToken warning'],
  ],
  [
    'unknown authentication',
    '4.1.6',
    etcdOf('3.6.18', { authentication: 'unknown' }),
    ['unreadable warning'],
  ],
])('a running cluster with %s and Patroni %s', (_, patroni, etcd, expected) => {
  expect(summary([patroniOf([patroni])], etcd)).toEqual(expected);
});

test('an upgrade to 3.6 warns about a password, even if etcd has no users', () => {
  expect(summary([patroniOf(['4.1.0'])], etcdOf('3.5.37'), etcdOf('3.6.18'))).toEqual([
    'loginWhileDisabled warning',
  ]);
});

test('SIGTERM for etcd before 3.5.18 needs a pause', () => {
  const stop = (version: string, isPaused: boolean) =>
    summary([patroniOf(['4.1.6'], { isPaused })], etcdOf(version), etcdOf(version), true);
  expect([stop('3.4.23', false), stop('3.4.23', true), stop('3.5.18', false)]).toEqual([
    ['abortedRenewal blocks'],
    ['abortedRenewal warning', 'paused note'],
    [],
  ]);
});

test('the advised timeouts outlast an election', () => {
  const slow = etcdOf('3.6.18', { electionTimeoutMs: 5_000 });
  expect(conflicts([patroniOf(['4.1.6'])], slow)).toMatchObject([
    { severity: 'note', before: ['patronictl edit-config db --force --set ttl=50 --set retry_timeout=20'] },
  ]);
  expect(conflicts([patroniOf(['4.1.6'], { ttlSeconds: 50, retryTimeoutSeconds: 20 })], slow)).toEqual([]);
});

test('a change shows only the notes that it causes', () => {
  const search = { clusters: [patroniOf(['4.1.6'], { hasFailsafeMode: false })], problem: null };
  const change = { before: etcdOf('3.6.18'), after: etcdOf('3.6.18', { electionTimeoutMs: 5_000 }) };
  expect(findConflictsOfChange(search, change).map(({ id }) => id)).toEqual(['shortTimeouts']);
});

test('a stop that can demote the primary is refused until Patroni is paused, except in a repair or with the override', () => {
  const etcd = etcdOf('3.6.18', enabled);
  const stop = (isPaused: boolean, override: boolean | 'emergency') => () =>
    guardPatroniConflicts(
      findConflictsOfChange(
        { clusters: [patroniOf(['3.0.2'], { isPaused })], problem: null },
        { before: etcd, after: etcd, stopsMembers: true, changesClientTrust: true },
      ),
      override,
    );
  const steps =
    /^# run patronictl.*\npatronictl pause --wait db\non every host.*\n\S*coordinator\S*\non every host.*restart patroni\nsleep 30\npatronictl list.*\npatronictl resume --wait db\nor: .* --disconnect-clients /;
  expect(stop(false, false)).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ exit: 'refused', next: expect.stringMatching(steps) }),
    }),
  );
  for (const allowed of [stop(true, false), stop(false, true), stop(false, 'emergency')])
    expect(allowed().join()).toContain('patronictl resume --wait db');
});

test('without Patroni there is no conflict, and unreadable keys only warn', () => {
  const change = { before: etcdOf('3.6.18'), after: etcdOf('3.6.18', anonymous) };
  expect(findPatroniConflicts({ clusters: [], problem: null }, change)).toEqual([]);
  expect(findPatroniConflicts({ clusters: [], problem: 'etcd timed out' }, change)).toMatchObject([
    { severity: 'warning', message: expect.stringContaining('etcd timed out') },
  ]);
});

test('200 clusters get a short message, and one loop that names them all', () => {
  const clusters = Array.from({ length: 200 }, (_, at) => patroniOf(['3.0.2'], { prefix: `/pg/db${at}/` }));
  const [conflict] = conflicts(clusters, etcdOf('3.6.18'), etcdOf('3.6.18', enabled));
  expect(conflict!.message).toContain('and 197 more clusters');
  expect(conflict!.before[0]).toMatch(
    /^for scope in db0 .* db199; do PATRONI_NAMESPACE=\/pg\/ patronictl pause --wait "\$scope"; done$/,
  );
});

test.each([
  ['4.1.0', '3.6.18', 3, 20, []],
  ['4.1.0', '3.6.18', 1, 20, []],
  ['4.1.0', '3.6.18', 3, 22, ['patronictl edit-config db --force --set retry_timeout=20']],
  ['4.1.0', '3.6.18', 5, 30, []],
  ['4.1.1', '3.6.18', 3, 40, []],
  ['4.1.0', '3.5.37', 3, 40, []],
])(
  'failsafe_mode with Patroni %s, etcd %s, %i members and retry_timeout %i needs %j',
  (patroni, version, memberCount, retryTimeoutSeconds, steps) => {
    const etcd = etcdOf(version, { memberCount, electionTimeoutMs: undefined });
    const found = conflicts([patroniOf([patroni], { retryTimeoutSeconds })], etcd);
    expect(found.flatMap(({ before }) => before)).toEqual(steps);
  },
);

test('setting failsafe_mode does not clear the note for a Patroni that lacks the feature', () => {
  expect(conflicts([patroniOf(['2.1.3'])], etcdOf('3.5.16'))).toMatchObject([
    { id: 'noFailsafeMode', before: [expect.stringContaining('upgrade Patroni to 3.3.10, 4.0.9, 4.1.3')] },
  ]);
});

test('JWT tokens endanger Patroni before 3.2.0, which an adoption therefore pauses', () => {
  const jwt = etcdOf('3.5.21', { ...enabled, usesJwt: true });
  expect(summary([patroniOf(['3.0.2'])], jwt)).toEqual(['staleJwt warning']);
  expect(summary([patroniOf(['3.2.0'])], jwt)).toEqual([]);
  const search = { clusters: [patroniOf(['3.0.2'])], problem: null };
  expect(findPatroniConflicts(search, { before: jwt, after: jwt, mayAddUser: true })).toMatchObject([
    {
      before: ['patronictl pause --wait db'],
      after: expect.arrayContaining([
        expect.stringContaining('restart patroni'),
        'patronictl resume --wait db',
      ]),
    },
  ]);
});
