/** The built-in gRPC transport must give the same results as that of the etcd3 library, for every etcd version. */
import { connectDowngradeClient, connectEtcd, connectMemberClient, type EtcdAdmin } from '@etcd-agent/etcd';
import { openGrpcClient, openReconnectingGrpc } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BareEtcd, bareTlsFiles, createWorkspace, etcdVersions, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';

test.each(etcdVersions)(
  'the gRPC reader returns the same results as the etcd3 client for etcd %s',
  async (version) => {
    const dir = createWorkspace('reader');
    const tlsFiles = await bareTlsFiles(`${dir}/tls`);
    const etcd = await BareEtcd.create('zürich', dir, version, tlsFiles);
    etcd.start([{ name: etcd.name, peerURLs: [etcd.peerURL] }], 'new');
    const { admin } = etcd;
    await waitFor('the cluster version', () => /initial cluster version/.test(etcd.log), 60_000);
    await admin.put('greeting', 'hello');
    const reader = connectMemberClient(
      { endpoint: etcd.clientURL, ...tlsFiles, deadlineMs: 20_000 },
      openGrpcClient,
    );
    onTestFinished(() => {
      admin.close();
      reader.close();
    });
    // This member never starts. It is a learner, because a second voter would break quorum.
    if (version !== '3.3.25') await admin.memberAdd(['http://127.0.0.2:1', 'http://127.0.0.3:1'], 'learner');

    const all = async (of: EtcdAdmin | typeof reader) => ({
      status: await of.status(),
      hashes: [await of.hashKV('0'), await of.hashKV('1')],
      members: await of.memberList({ linearizable: true }),
      local: await of.memberList({ linearizable: false }),
      permitted: (await of.linearizableRead()).permitted,
    });
    // etcd may write between the two reads, so both are repeated for each comparison.
    await vi.waitFor(async () => expect(await all(reader)).toEqual(await all(admin)), { timeout: 30_000 });
    const { status, members } = await all(reader);
    expect(status).toMatchObject({ version, leader: status.memberId });
    expect(members.map(({ role }) => role).sort()).toEqual(
      version === '3.3.25' ? ['voter'] : ['learner', 'voter'],
    );

    const agent = await connectEtcd(
      { endpoint: etcd.clientURL, ...tlsFiles, deadlineMs: 20_000 },
      openReconnectingGrpc,
    );
    onTestFinished(() => agent.close());
    expect([await agent.alarms(), await agent.delete('greeting')]).toEqual([[], { deleted: 1 }]);
    const held = await agent.lock('lock', 'first', 60);
    expect(await admin.lock('lock', 'second', 60)).toEqual({ kind: 'busy', owner: 'first' });
    if (held.kind === 'held') await held.release();
    expect(await agent.get('lock')).toEqual({ kind: 'absent' });
    // etcd rejects the first request after reading it, and gRPC rejects the second by its length prefix.
    for (const bytes of [1_600_000, 8_000_000])
      await expect(agent.put('large', 'x'.repeat(bytes))).rejects.toMatchObject({ kind: 'tooLarge' });
    agent.close();
    await expect(agent.put('greeting', 'again')).rejects.toMatchObject({ kind: 'unreachable' });
  },
);

test.runIf(needs('etcd 3.7.5'))('a downgrade is reported until it is canceled', async () => {
  const dir = createWorkspace('downgrade');
  const tlsFiles = await bareTlsFiles(`${dir}/tls`);
  const etcd = await BareEtcd.create('etcd0', dir, '3.7.5', tlsFiles);
  etcd.start([{ name: etcd.name, peerURLs: [etcd.peerURL] }], 'new');
  await waitFor('the cluster version', () => /initial cluster version/.test(etcd.log), 60_000);
  const member = connectDowngradeClient(
    { endpoint: etcd.clientURL, ...tlsFiles, deadlineMs: 20_000 },
    openGrpcClient,
  );
  onTestFinished(() => {
    etcd.admin.close();
    member.close();
  });
  await expect
    .poll(() => member.state(), { timeout: 30_000 })
    .toEqual({ writtenAs: '3.7', target: undefined });
  await member.enable('3.6');
  expect((await member.state()).target).toBe('3.6');
  await member.cancel();
  expect((await member.state()).target).toBeUndefined();
});
