import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { healingPolicy } from '../../../../store/topology/schema/healing-settings.js';
import { topologySchema } from '../../../../store/topology/schema/schema.js';
import { snapshotPolicy, templateSnapshotsFor } from '../../../../store/topology/schema/snapshot-settings.js';
import { withPreviousSpecs } from './previous-specs.js';

const stored = { name: 'prod', nodes: [{ name: 'etcd0', address: '10.0.0.1' }] };
const previous = { every: '1h', keep: 30, dir: '/mnt/backup' };

function recovered(snapshots: object | undefined, lost: object | undefined) {
  const topology = topologySchema.parse({ ...stored, snapshots: lost });
  const spec = {
    etcd: {},
    healing: healingPolicy(topology.healing),
    snapshots: topology.snapshots && snapshotPolicy(topology.snapshots),
  };
  return withPreviousSpecs({ ...stored, snapshots }, [spec as MemberSpec]).snapshots;
}

test.each(['3.3.25', '3.5.16'])(
  "a lost coordinator's backups take precedence over those that adopt inspect drafts for etcd %s",
  (version) => {
    const drafted = templateSnapshotsFor([version]);
    expect(recovered(drafted, previous)).toMatchObject(previous);
    expect(recovered(drafted, undefined)).toEqual(drafted);
  },
);

test("the operator's own backups take precedence over those of a lost coordinator", () => {
  expect(recovered({ every: '2h' }, previous)).toEqual({ every: '2h' });
  expect(recovered(undefined, previous)).toMatchObject(previous);
});
