import { expect, it } from 'vitest';
import { hostBlocker, type LostMemberFacts, memberBlocker } from './plan-replacement.js';

const gone: LostMemberFacts = {
  node: 'n2',
  hasQuorum: true,
  respondsAt: undefined,
  reachedBy: [],
  undecided: [],
  isDrained: true,
};
const inspected = 'storage end 1\n';

it('a member that no node reaches is replaced by an empty host, even if it was drained', () => {
  expect(memberBlocker(gone, '10.0.0.3')).toBeUndefined();
  expect(hostBlocker('n2', { runsEtcd: false, storage: inspected })).toBeUndefined();
});

it.each<[Partial<LostMemberFacts>, string]>([
  [{ respondsAt: '10.0.0.3' }, 'the member on n2 still responds'],
  [{ respondsAt: '10.0.0.2' }, 'n2 still responds at 10.0.0.2'],
  [{ hasQuorum: false }, 'the other members have no quorum'],
  [{ reachedBy: ['n0'] }, 'the previous host of n2 still responds to n0'],
  [{ undecided: ['n1'] }, 'n1 cannot confirm'],
])('a member is not replaced with %j', (facts, cause) => {
  expect(memberBlocker({ ...gone, ...facts }, '10.0.0.3')?.cause).toContain(cause);
});

it.each([
  [true, inspected, 'an etcd is running'],
  [false, `storage data /data\n${inspected}`, '/data contains etcd data'],
  [false, `storage unmounted /var/lib\n${inspected}`, '/var/lib is not mounted'],
  [false, '', 'cannot be inspected'],
])('a host is refused if etcd runs (%s) or its disks report %j', (runsEtcd, storage, cause) => {
  expect(hostBlocker('n2', { runsEtcd, storage })?.cause).toContain(cause);
});
