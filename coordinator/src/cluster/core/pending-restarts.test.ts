/** Which members are restarted after a change of settings. */
import { expect, it } from 'vitest';
import { waitForSettings } from './pending-restarts.js';
import { isUpgrade, pendingText } from './plan/pending.js';

const nothing = { settings: [], trust: false, program: false };
const pending = new Map([
  ['n0', nothing],
  ['n1', { ...nothing, settings: ['ETCD_SNAPSHOT_COUNT'] }],
  ['n2', { ...nothing, trust: true }],
  ['n3', { ...nothing, program: true }],
]);

it('those that run with other settings or CAs, and no upgrade begins by the way', () => {
  expect(waitForSettings(pending)).toEqual(['n1', 'n2']);
});

it('those whose agent does not tell, where settings have changed just now', () => {
  expect(waitForSettings(pending, ['n0', 'n1', 'n9'])).toEqual(['n1', 'n2', 'n9']);
});

it('what waits is named', () => {
  const all = { settings: ['ETCD_SNAPSHOT_COUNT'], trust: true, program: true };
  expect(pendingText(all)).toBe('ETCD_SNAPSHOT_COUNT, another CA, another etcd program');
  expect(pendingText({ ...nothing, program: true, etcd: '3.5.30' })).toBe('another etcd program (3.5.30)');
});

it('another minor version is an upgrade, a patch release is none, and what nobody tells is none', () => {
  expect(isUpgrade({ etcd: '3.6.17' }, '3.5.30')).toBe(true);
  expect(isUpgrade({ etcd: '3.5.36' }, '3.5.30')).toBe(false);
  expect(isUpgrade({}, '3.5.30')).toBe(false);
  expect(isUpgrade({ etcd: '3.6.17' }, '')).toBe(false);
});
