import { expect, it } from 'vitest';
import { parseEtcdVersion } from '../versions/versions.js';
import { optionsForVersion } from './renamed-options.js';

const hashCheck = { ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED: 'true' };
const batchLimit = { ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT: '500' };

it.each([
  ['3.6.17', hashCheck, { ETCD_FEATURE_GATES: 'CompactHashCheck=true' }],
  [
    '3.7.4',
    { ...hashCheck, ETCD_FEATURE_GATES: 'A=true' },
    { ETCD_FEATURE_GATES: 'CompactHashCheck=true,A=true' },
  ],
  ['3.7.4', batchLimit, { ETCD_COMPACTION_BATCH_LIMIT: '500' }],
  ['3.7.4', { ...batchLimit, ETCD_COMPACTION_BATCH_LIMIT: '7' }, { ETCD_COMPACTION_BATCH_LIMIT: '7' }],
])(
  'for etcd %s, the experimental options %j are translated to their new names %j',
  (version, options, renamed) => {
    expect(optionsForVersion(options, parseEtcdVersion(version)!)).toEqual(renamed);
  },
);

it.each([
  ['3.5.36', hashCheck],
  ['3.6.17', batchLimit],
  ['3.7.4', { ETCD_EXPERIMENTAL_FORCE_NEW_CLUSTER: 'true' }],
  ['3.7.4', { ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT: 'true,AllAlpha=true' }],
])('for etcd %s, the experimental options %j are passed on without being renamed', (version, options) => {
  expect(optionsForVersion(options, parseEtcdVersion(version)!)).toEqual(options);
});
