import { encodeMessage } from '@etcd-agent/etcd';
import { expect, it, vi } from 'vitest';
import * as maintenance from '../../../cluster/record/open-maintenance.js';
import { certifiedCluster, unauditedSteps } from '../../../testing/certified-cluster.js';
import { loopbackCredentials, serveGrpc } from '../../../testing/grpc-server.js';
import { ForeignMember, serveForeignMembers } from '../testing/foreign-member.js';
import { finishMigration } from './finish-migration.js';
import * as targetModule from './target.js';

it.each([
  { bumpRevision: 5, compacted: 7, restoredAt: 7 },
  { bumpRevision: 5, compacted: 6, restoredAt: 6 },
  { bumpRevision: 5, compacted: 2, restoredAt: 7 },
  { bumpRevision: 5, compacted: 8, restoredAt: 7 },
])(
  'revision 2 with a bump of $bumpRevision and a compaction at $compacted is compared with revision $restoredAt',
  async ({ bumpRevision, compacted, restoredAt }) => {
    const { context, cluster } = await certifiedCluster();
    const tls = await loopbackCredentials(cluster);
    const source = new ForeignMember('http://source.invalid');
    const target = new ForeignMember(
      await serveGrpc(
        { HashKV: () => encodeMessage(encodeMessage(1n, 1n, 9n), 1n, BigInt(compacted)) },
        { tls },
      ),
    );
    serveForeignMembers([source, target]);
    const { page } = source.keys;
    vi.spyOn(target.keys, 'page').mockImplementation((range, limit, revision) =>
      page(range, limit, revision === String(restoredAt) ? '2' : '1'),
    );
    const observe = async () => ({ members: [{ endpoint: target.endpoint, healthy: true }] });
    vi.spyOn(maintenance, 'openMaintenanceContext').mockResolvedValue({
      cluster,
      observe,
      credentials: tls,
    } as never);
    vi.spyOn(targetModule, 'testSourceCertificates').mockResolvedValue(undefined as never);
    const migration = { revision: '2', bumpRevision, auth: { enabled: false } } as never;
    const { comparison } = await finishMigration(
      context,
      { endpoints: [source.endpoint], tls: {} },
      { migration, restored: undefined },
      unauditedSteps,
    );
    expect(comparison).toMatchObject({ keys: 1, differences: 0 });
  },
);
