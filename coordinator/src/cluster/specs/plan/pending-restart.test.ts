import { expect, it } from 'vitest';

import { isMinorVersionChange, pendingRestartText } from './pending-restart.js';

const nothing = { settings: [], trust: false, program: false };

it('lists the changes that are pending a restart', () => {
  const all = { settings: ['ETCD_SNAPSHOT_COUNT'], trust: true, program: true };
  expect(pendingRestartText(all)).toBe('ETCD_SNAPSHOT_COUNT, the updated CA bundle, the new etcd binary');
  expect(pendingRestartText({ ...nothing, program: true, etcd: '3.5.30' })).toBe(
    'the new etcd binary (3.5.30)',
  );
});

it('a new minor version is an upgrade, but a patch release or an unknown version is not', () => {
  expect(isMinorVersionChange({ etcd: '3.6.17' }, '3.5.30')).toBe(true);
  expect(isMinorVersionChange({ etcd: '3.5.36' }, '3.5.30')).toBe(false);
  expect(isMinorVersionChange({}, '3.5.30')).toBe(false);
  expect(isMinorVersionChange({ etcd: '3.6.17' }, '')).toBe(false);
});
