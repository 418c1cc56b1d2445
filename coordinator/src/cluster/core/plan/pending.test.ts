import { expect, it } from 'vitest';

import { isUpgrade, pendingText } from './pending.js';

const nothing = { settings: [], trust: false, program: false };

it('what waits is named', () => {
  const all = { settings: ['ETCD_SNAPSHOT_COUNT'], trust: true, program: true };
  expect(pendingText(all)).toBe('ETCD_SNAPSHOT_COUNT, the updated CA bundle, the new etcd binary');
  expect(pendingText({ ...nothing, program: true, etcd: '3.5.30' })).toBe('the new etcd binary (3.5.30)');
});

it('another minor version is an upgrade, a patch release is none, and what nobody tells is none', () => {
  expect(isUpgrade({ etcd: '3.6.17' }, '3.5.30')).toBe(true);
  expect(isUpgrade({ etcd: '3.5.36' }, '3.5.30')).toBe(false);
  expect(isUpgrade({}, '3.5.30')).toBe(false);
  expect(isUpgrade({ etcd: '3.6.17' }, '')).toBe(false);
});
