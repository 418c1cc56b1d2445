import { expect, test, vi } from 'vitest';
import { memberId } from '../ids.js';
import { encodeMessage, ProtobufMessage } from '../protobuf.js';
import { createMemberClient } from './member-client.js';

const leaderChanged = new Error('14 UNAVAILABLE: etcdserver: leader changed');
const emptyReply = { message: () => ({ uint64: () => 1n, decimal: () => '1' }), messages: () => [] };

/** The calls fail with `errors` in order, and succeed for an undefined entry and afterward. */
function clientFailingWith(...errors: (Error | undefined)[]) {
  const call = vi.fn(async () => {
    const error = errors.shift();
    if (error !== undefined) throw error;
    return emptyReply;
  });
  return { client: createMemberClient({ call } as never), call };
}

test('a linearizable read that a new leader interrupts still proves the quorum', async () => {
  expect(await clientFailingWith(leaderChanged).client.linearizableRead()).toMatchObject({ permitted: true });
  expect(await clientFailingWith(undefined, leaderChanged).client.memberList({ linearizable: true })).toEqual(
    [],
  );
});

test.each([
  ['the leader changes again', leaderChanged, 2],
  ['there is no leader', new Error('14 UNAVAILABLE: etcdserver: no leader'), 1],
])('a linearizable read fails if %s', async (_, error, calls) => {
  const { client, call } = clientFailingWith(error, error, error);
  await expect(client.linearizableRead()).rejects.toBe(error);
  expect(call).toHaveBeenCalledTimes(calls);
});

test('a member list is not linearizable unless a read has proved the quorum, even a denied one', async () => {
  const list = (reason: string) =>
    createMemberClient({
      call: async (method: string) =>
        method === 'KV/Range' ? Promise.reject(new Error(reason)) : emptyReply,
    } as never).memberList({ linearizable: true });
  await expect(list('etcdserver: no leader')).rejects.toThrow('no leader');
  expect(await list('etcdserver: permission denied')).toEqual([]);
});

test('maintenance requests name exactly the given alarm or revision, and a write probe deletes an empty range', async () => {
  const { client, call } = clientFailingWith();
  const probeKey = '/etcd-agent/write-probe'.padEnd(100, '-');
  await client.disarm({ memberId: memberId('a1'), type: 'NOSPACE' });
  await client.disarm({ memberId: memberId('a2'), type: 'CORRUPT' });
  await client.compact('42', 5_000);
  await client.probeWrite();
  expect(call.mock.calls).toEqual([
    ['Maintenance/Alarm', encodeMessage(2n, 0xa1n, 1n)],
    ['Maintenance/Alarm', encodeMessage(2n, 0xa2n, 2n)],
    ['KV/Compact', encodeMessage(42n, 1n), 5_000],
    ['KV/DeleteRange', encodeMessage(probeKey, probeKey)],
  ]);
});

/** A member with a NOSPACE alarm. `sent` lists the methods that it has received. */
function alarmedMember(version: string, readError?: Error) {
  const sent: string[] = [];
  const header = encodeMessage(1n, 1n, 1n);
  const errors = version < '3.4' ? undefined : 'memberID:161 alarm:NOSPACE ';
  const replies: Record<string, Uint8Array> = {
    'Maintenance/Status': encodeMessage(header, version, 1n, 1n, 1n, 1n, 1n, errors),
    'Maintenance/Alarm': encodeMessage(header, encodeMessage(161n, 1n)),
  };
  const call = async (method: string) => {
    sent.push(method);
    if (method === 'KV/Range' && readError !== undefined) throw readError;
    return new ProtobufMessage(replies[method] ?? encodeMessage(header));
  };
  return { client: createMemberClient({ call } as never), sent };
}

test.each([
  ['3.3.25', true],
  ['3.4.23', false],
  ['3.5.4', false],
  ['3.5.37', false],
])(
  'only an etcd that cannot have a 3.5.4 as its peer gets an alarm listing (%s)',
  async (version, isSent) => {
    const { client, sent } = alarmedMember(version);
    expect(await client.alarms()).toEqual([{ memberId: memberId('a1'), type: 'NOSPACE' }]);
    expect(sent.includes('Maintenance/Alarm')).toBe(isSent);
  },
);

test('the alarms are unknown without a quorum', async () => {
  const { client } = alarmedMember('3.5.4', new Error('etcdserver: no leader'));
  await expect(client.alarms()).rejects.toThrow('no leader');
});

test('a barrier lists the roles, unless etcd would deny that', async () => {
  const permitted = alarmedMember('3.5.3');
  await permitted.client.barrier();
  expect(permitted.sent).toEqual(['KV/Range', 'Auth/RoleList']);
  const denied = alarmedMember('3.5.3', new Error('etcdserver: permission denied'));
  await expect(denied.client.barrier()).rejects.toMatchObject({ kind: 'permissionDenied' });
  expect(denied.sent).toEqual(['KV/Range']);
});
