import { expect, test } from 'vitest';
import { failedLogins } from './failed-logins.js';

const zap = [
  '{"level":"info","ts":"2027-01-04T12:12:07.884090Z","caller":"auth/store.go:390","msg":"invalid password","user-name":"db1"}',
  '{"level":"warn","ts":"2027-01-04T12:12:07.884122Z","msg":"invalid authentication was requested","user":"db1"}',
  '{"level":"warn","ts":"2027-01-04T12:12:07.899979Z","msg":"invalid authentication was requested","user":"hunter2"}',
];
const capnslog = [
  '2027-01-04 12:12:04.523980 N | auth: authentication failed, invalid password for user db1',
  '2027-01-04 12:12:04.524000 E | etcdserver: invalid authentication request to user db1 was issued',
  '2027-01-04 12:12:04.547965 E | etcdserver: invalid authentication request to user hunter2 was issued',
];

test.each([
  ['JSON', zap],
  ['text', capnslog],
  ['journal', capnslog.map((line) => line.replace(/^.*?\| \w+: /, ''))],
])('a %s log names an existing user, but not a name that may be a password', (_, lines) => {
  expect(failedLogins(lines, 0)).toMatchObject([
    { user: 'db1', count: 1 },
    { user: undefined, count: 1 },
  ]);
});

test('earlier failures do not count', () => {
  expect(failedLogins(zap, Date.parse('2027-01-04T12:13:00Z'))).toEqual([]);
});
