/** A member as adoption and migration see it, through the credentials that the operator passed. */
import { EtcdError, type EtcdErrorKind, type ForeignEtcdClient, prefixRange } from '@etcd-agent/etcd';
import { vi } from 'vitest';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import * as clientModule from '../connect/client.js';

export class ForeignMember {
  keys = new FakeKeyspace({ a: '1' });
  error: EtcdErrorKind | undefined;
  hash = 1;
  /** If true, its member list has no other member. */
  isAlone = false;
  /** False for etcd 3.2. */
  canListLeases = true;
  compactRevision = '0';
  alarms: { type: string }[] = [];
  status = { memberId: '1', leader: '1', clusterId: 'source', version: '3.5.16', dbSizeBytes: 1 };

  constructor(readonly endpoint: string) {}
}

/** Routes `openForeignClient` to the members. Call it after `certifiedCluster`, which restores the spy. */
export function serveForeignMembers(members: readonly ForeignMember[]): void {
  vi.spyOn(clientModule, 'openForeignClient').mockImplementation((endpoint) => {
    const member = members.find((each) => each.endpoint === endpoint)!;
    const respond = async (response: object) => {
      if (member.error !== undefined) throw new EtcdError(member.error, endpoint, member.error);
      return { revision: member.keys.revision, ...response };
    };
    return {
      endpoint,
      status: () => respond({ ...member.status, raftAppliedIndex: '9' }),
      range: async (query: Parameters<ForeignEtcdClient['range']>[0]) =>
        respond(await member.keys.page(query, query.limit, query.revision)),
      async records(...query: Parameters<ForeignEtcdClient['records']>) {
        const page = await member.keys.page(...query);
        const keys = page.keys.map(({ key, value }) => ({ key, bytes: Buffer.concat([key, value]) }));
        return respond({ ...page, keys });
      },
      read: member.keys.client.read,
      async *listLeases() {
        if (!member.canListLeases) throw new EtcdError('unreachable', endpoint, 'unknown method');
        const { keys } = await member.keys.page(prefixRange(new Uint8Array()));
        yield* keys
          .filter(({ lease }) => lease !== '0')
          .map(({ key, lease }) => ({ id: lease, keys: [key] }));
      },
      hashKV: () => respond({ hash: member.hash, compactRevision: member.compactRevision }),
      memberList: () =>
        respond({
          members: (member.isAlone ? [member] : members).map(({ status }) => ({
            id: status.memberId,
            role: 'voter',
            started: true,
          })),
        }),
      alarms: async () => member.alarms,
      async moveLeader(id: string) {
        for (const { status } of members) status.leader = id;
      },
      async preload() {},
      close() {},
    } as unknown as ForeignEtcdClient;
  });
}
