import { expect, test } from 'vitest';
import { effectiveQuota } from '../versions/space-rules.js';
import { harmfulSettings } from './harmful-settings.js';
import { reservedOptionReason } from './options.js';

test.each([
  ['ETCD_FEATURE_GATES', 'AllAlpha=true', 'InitialCorruptCheck=false,AllAlpha=true'],
  ['ETCD_FEATURE_GATES', 'AllBeta=true, InitialCorruptCheck = T', 'AllBeta=true'],
  ['ETCD_FEATURE_GATES', 'InitialCorruptCheck=1,AllAlpha=false', 'AllAlpha=1,AllAlpha=0'],
  ['ETCD_MAX_LEARNERS', '0', '1'],
  ['ETCD_EXPERIMENTAL_MAX_LEARNERS', '-1', '2'],
  ['ETCD_MAX_CONCURRENT_STREAMS', '1', '1_000'],
  ['ETCD_GRPC_KEEPALIVE_MIN_TIME', '1m5s', '500ms'],
  ['ETCD_GRPC_KEEPALIVE_TIMEOUT', '20ms', '0'],
  ['ETCD_BCRYPT_COST', '31', '12'],
  ['ETCD_COMPACTION_BATCH_LIMIT', '-1', '0'],
  ['ETCD_BACKEND_BATCH_INTERVAL', '100ns', '10ms'],
  ['ETCD_CORRUPT_CHECK_TIME', '-5m', '0s'],
])(
  'the harmful option %s=%s is refused when configuring members, but a stored topology with it still loads; %s is allowed',
  (name, harmful, safe) => {
    expect(harmfulSettings({ options: { [name]: harmful } })).toEqual([expect.stringContaining(name)]);
    expect(reservedOptionReason(name, harmful)).toBeUndefined();
    expect(harmfulSettings({ options: { [name]: safe } })).toEqual([]);
  },
);

test('a missing quota and a quota of 0 both mean 2 GiB', () => {
  expect([undefined, 0, 5].map((quotaBackendBytes) => effectiveQuota({ quotaBackendBytes }))).toEqual([
    2 ** 31,
    2 ** 31,
    5,
  ]);
});
