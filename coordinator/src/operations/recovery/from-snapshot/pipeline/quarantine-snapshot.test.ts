import { randomUUID } from 'node:crypto';
import { Fault, type OperationView } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { bootstrappedTestCluster, fakeLink } from '../../../../testing/fake-agents.js';
import { distributeLatestSnapshot, snapshotQuarantine } from './quarantine-snapshot.js';

it("a rebuild tries the members' saved data in order of raft term and index, and never data that could lack an acknowledged write", async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  const logs = [
    { term: '2', index: '50' },
    { term: '3', index: '9' },
    { term: '3', index: '10' },
  ];
  const attempted: string[] = [];
  const links = cluster.nodeAddresses.map((nodeAddress, at) =>
    fakeLink(nodeAddress, {
      'operation.look': () => ({ quarantine: { log: logs[at] } }) as OperationView,
      'snapshot.ofOperation': () => {
        attempted.push(nodeAddress.name);
        if (attempted.length === 1) throw new Fault('busy', 'an earlier request is still running');
        throw new Fault('refused', 'the database is damaged');
      },
    }),
  );
  const readdressing = { topology: '', sources: ['n0', 'n1', 'n2'], quorum: 2 };
  await expect(
    distributeLatestSnapshot(
      cluster.state,
      { ...record, readdressing },
      links,
      { note() {} },
      async () => {},
    ),
  ).rejects.toMatchObject({
    parts: {
      exit: 'failed',
      cause: 'the data was moved aside, not deleted; it is beside or inside the data directory on each host',
      next: `correct the errors above; or, if the data is damaged: ${coordinator()} restore FILE`,
    },
  });
  expect(attempted).toEqual(['n2', 'n2', 'n1']);
});

it('snapshots left by interrupted undo runs are deleted from the state directory', async () => {
  const { cluster } = await bootstrappedTestCluster();
  const before = await cluster.state.names();
  for (const end of ['', '.part']) await cluster.state.write('x', `undo-${randomUUID()}.snapshot.db${end}`);
  const link = fakeLink(cluster.nodeAddresses[0]!, {});
  await expect(snapshotQuarantine(cluster.state, link, randomUUID(), {} as never)).rejects.toThrow(
    'snapshot.ofOperation',
  );
  expect(await cluster.state.names()).toEqual(before);
});
