/** Deliberately duplicates the method permissions, so that any change to them stands out in review. */
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { agentMethods, enrolmentMethods, membershipMethods } from './methods.js';
import { encodeMessage } from './rpc/codec.js';
import { rpcLimits } from './rpc/limits.js';
import { defineMethods, type MethodTable, pemSchema } from './rpc/method-table.js';
import { rpcClient, serveRpc } from './rpc/rpc.js';
import { binaryChunkSchema, fileChunkBytesMax } from './schemas/chunks.js';
import { channelPair } from './testing/channel-pair.js';
import { sampleSpec } from './testing/samples.js';

const rolesOf = (table: MethodTable) =>
  Object.fromEntries(
    Object.entries(table).map(([method, { roles }]) => [method, [...roles].sort().join(' ')]),
  );

describe("the agent's RPC methods", () => {
  it('are each allowed for exactly the expected roles', () => {
    expect(rolesOf(agentMethods)).toEqual({
      'agent.hello': 'coordinator',
      'agent.level': 'coordinator',
      'peer.whoami': 'coordinator peer',
      'node.observe': 'coordinator',
      'node.dependents': 'coordinator',
      'node.destroy': 'coordinator',
      'node.retire': 'coordinator',
      'node.unenrol': 'coordinator',
      'preflight.begin': 'coordinator',
      'preflight.probe': 'coordinator',
      'dns.resolve': 'coordinator',
      'preflight.wal': 'coordinator',
      'adopt.inspect': 'coordinator',
      'adopt.status': 'coordinator',
      'adopt.check': 'coordinator',
      'adopt.prepare': 'coordinator',
      'adopt.take': 'coordinator',
      'adopt.undo': 'coordinator',
      'adopt.finish': 'coordinator',
      'preflight.security': 'coordinator',
      'preflight.config': 'coordinator',
      'preflight.end': 'coordinator',
      'rehearsal.checkHost': 'coordinator',
      'rehearsal.run': 'coordinator',
      'install.look': 'coordinator',
      'install.beginBinary': 'coordinator',
      'install.binaryPiece': 'coordinator',
      'install.file': 'coordinator',
      'install.package': 'coordinator',
      'snapshot.list': 'coordinator',
      'snapshot.defects': 'coordinator',
      'snapshot.withoutMetadata': 'coordinator',
      'snapshot.check': 'coordinator',
      'snapshot.zeroed': 'coordinator',
      'snapshot.available': 'coordinator',
      'snapshot.testDirectory': 'coordinator',
      'snapshot.beginBinary': 'coordinator',
      'snapshot.binaryPiece': 'coordinator',
      'snapshot.describe': 'coordinator',
      'snapshot.scan': 'coordinator',
      'snapshot.edit': 'coordinator',
      'snapshot.selectKeys': 'coordinator',
      'snapshot.test': 'coordinator',
      'snapshot.grant': 'coordinator',
      'snapshot.pull': 'coordinator',
      'snapshot.verify': 'coordinator',
      'snapshot.ofDatabase': 'coordinator',
      'snapshot.verifyWith': 'coordinator',
      'snapshot.ofOperation': 'coordinator',
      'disk.damage': 'coordinator',
      'disk.budget': 'coordinator',
      'disk.capacity': 'coordinator',
      'snapshot.progress': 'coordinator',
      'snapshot.ofWal': 'coordinator',
      'snapshot.readBinary': 'coordinator',
      'history.ranges': 'coordinator',
      'history.resolve': 'coordinator',
      'history.countDated': 'coordinator',
      'history.deletedObjects': 'coordinator',
      'history.findDeleted': 'coordinator',
      'history.changes': 'coordinator',
      'history.replayAndKeep': 'coordinator',
      'salvage.survey': 'coordinator',
      'salvage.exportLog': 'coordinator',
      'salvage.run': 'coordinator',
      'peer.archive': 'coordinator peer',
      'snapshot.forget': 'coordinator',
      's3.check': 'coordinator',
      's3.configure': 'coordinator',
      's3.status': 'coordinator',
      'webhook.configure': 'coordinator',
      'webhook.status': 'coordinator',
      'webhook.test': 'coordinator',
      'work.begin': 'coordinator',
      'work.end': 'coordinator',
      'work.forecast': 'coordinator',
      'work.keep': 'coordinator',
      'work.space': 'coordinator',
      's3.upload': 'coordinator',
      'pki.request': 'coordinator',
      'pki.replace': 'coordinator',
      'pki.rehearse': 'coordinator',
      'pki.peerError': 'coordinator',
      'pki.installed': 'coordinator',
      'pki.existing': 'coordinator',
      'pki.import': 'coordinator',
      'pki.caKey': 'coordinator',
      'pki.caKeyFiles': 'coordinator',
      'link.renew': 'coordinator',
      'link.request': 'coordinator',
      'pki.revoke': 'coordinator',
      'pki.revocations': 'coordinator',
      'login.set': 'coordinator',
      'login.get': 'coordinator',
      'stateCopy.describe': 'coordinator',
      'stateCopy.read': 'coordinator',
      'stateCopy.write': 'coordinator',
      'spec.get': 'coordinator',
      'spec.apply': 'coordinator',
      'spec.restore': 'coordinator',
      'etcd.start': 'coordinator',
      'etcd.restart': 'coordinator',
      'etcd.trial': 'coordinator',
      'etcd.tryOptions': 'coordinator',
      'etcd.connections': 'coordinator',
      'etcd.plaintextConnections': 'coordinator',
      'etcd.storedMembers': 'coordinator',
      'etcd.upgradeFacts': 'coordinator',
      'defrag.announce': 'coordinator',
      'defrag.offline': 'coordinator',
      'maintenance.hold': 'coordinator',
      'routine.postpone': 'coordinator',
      'etcd.quarantine': 'coordinator',
      'operation.look': 'coordinator',
      'operation.quarantine': 'coordinator',
      'operation.stage': 'coordinator',
      'operation.place': 'coordinator',
      'operation.useEtcd': 'coordinator',
      'operation.putBack': 'coordinator',
      'operation.start': 'coordinator',
      'peer.snapshot': 'coordinator peer',
      'peer.view': 'coordinator peer',
      'peer.independence': 'peer',
      'peer.latency': 'coordinator peer',
      'peer.witness': 'peer',
      'peer.logEntry': 'peer',
      'peer.reportClone': 'peer',
      'peer.claimTransfer': 'peer',
      'peer.outages': 'peer',
      'peer.drain': 'coordinator peer',
      'peer.claimDrain': 'peer',
      'peer.endDrain': 'peer',
      'peer.requestDrain': 'peer',
      'peer.deliveries': 'peer',
      'peer.monitoring': 'coordinator peer',
      'change.announce': 'coordinator',
      'heal.dispute': 'coordinator',
      'heal.durations': 'coordinator',
      'heal.status': 'coordinator',
      'heal.pause': 'coordinator',
      'heal.resume': 'coordinator',
      'files.rewritten': 'coordinator',
      'events.read': 'coordinator',
      'outages.expect': 'coordinator',
      'outages.list': 'coordinator',
      'clients.rejected': 'coordinator',
      'member.remove': 'coordinator',
      'logs.read': 'coordinator',
      'load.writes': 'coordinator',
      'load.reads': 'coordinator',
      'member.replace': 'coordinator',
      'disk.report': 'coordinator',
      'disk.accept': 'coordinator',
    });
  });

  it('are limited to enrolment.prove and enrolment.install, both for the coordinator only, until the agent is enrolled', () => {
    expect(rolesOf(enrolmentMethods)).toEqual({
      'enrolment.prove': 'coordinator',
      'enrolment.install': 'coordinator',
    });
  });

  it('reject unknown parameters', () => {
    for (const table of [agentMethods, enrolmentMethods] satisfies MethodTable[]) {
      for (const [name, { params }] of Object.entries(defineMethods<MethodTable>(table))) {
        const issues = params.safeParse({ surprise: 1 }).error?.issues ?? [];
        expect(
          issues.map((issue) => issue.code),
          name,
        ).toContain('unrecognized_keys');
      }
    }
  });
});

describe('unknown fields in a result', () => {
  const tables: MethodTable = { ...agentMethods, ...enrolmentMethods, ...membershipMethods };

  function receive(method: string, result: unknown) {
    const [near, far] = channelPair();
    far.onFrame(() => far.send(encodeMessage({ kind: 'result', id: 1, result })));
    const table = { [method]: { ...tables[method]!, params: z.object({}) } };
    return rpcClient(near, table).call(method, {});
  }

  it('are dropped at every depth, so they cannot reach JSON output', async () => {
    const backend = { revision: '5', members: [] };
    const user = { name: 'root', roles: ['root'] };
    const received = { backend, auth: { enabled: true, users: [{ ...user, since: 1 }], ttl: 2 }, more: {} };
    expect(await receive('snapshot.describe', received)).toEqual({
      backend,
      auth: { enabled: true, users: [user] },
    });
    expect(await receive('membership.get', { kind: 'listed', since: 1 })).toEqual({ kind: 'listed' });
  });

  it('do not hide a missing field or an unknown kind', async () => {
    await expect(receive('membership.get', { kind: 'unlisted', since: 1 })).rejects.toThrow('generation');
    await expect(receive('membership.get', { kind: 'banned' })).rejects.toThrow('invalid response');
  });

  it('are rejected in a spec, in the other records that the coordinator stores, and during enrolment', async () => {
    expect(Object.keys(tables).filter((method) => tables[method]!.isResultStrict)).toEqual([
      'pki.revocations',
      'login.get',
      'spec.get',
      'enrolment.prove',
      'enrolment.install',
    ]);
    expect(await receive('spec.get', { spec: sampleSpec })).toEqual({ spec: sampleSpec });
    await expect(receive('spec.get', { spec: { ...sampleSpec, readOnly: true } })).rejects.toThrow(
      'readOnly',
    );
  });

  it('can be located, because every union of objects in a result is discriminated', () => {
    for (const [method, { result }] of Object.entries(tables))
      z.toJSONSchema(result, {
        io: 'input',
        unrepresentable: 'any',
        override: ({ jsonSchema: { anyOf = [] } }) =>
          expect(anyOf.filter(({ type }) => type === 'object').length, method).toBeLessThan(2),
      });
  });
});

describe('a result field that was added after 0.6.0', () => {
  const lineage = { memberIds: ['1408afb048a27fe7'], authRevision: '3' };

  it.each([
    ['0.6.0', undefined],
    ['0.6.0+20270102033402.g6b39e0ec', undefined],
    [undefined, undefined],
    ['0.7.0', lineage],
  ])('reaches a caller of version %s as %j', async (coordinatorVersion, expected) => {
    const [near, far] = channelPair();
    const now = '2026-01-01T00:00:00.000Z';
    const handlers = {
      'agent.hello': async () => ({ cluster: 'c', node: 'n', version: '0.7.0', now, generation: 0 }),
      'snapshot.describe': async () => ({
        backend: { revision: '5', members: [], lineage },
        auth: { enabled: false, users: [] },
      }),
    };
    serveRpc(far, agentMethods, 'coordinator', handlers as never, undefined);
    const agent = rpcClient(near, agentMethods);
    if (coordinatorVersion) await agent.call('agent.hello', { coordinatorVersion });
    const { backend } = await agent.call('snapshot.describe', { sha256: 'a'.repeat(64) });
    expect(backend).toEqual({ revision: '5', members: [], lineage: expected });
  });
});

describe('PEM on the wire', () => {
  it('is checked for size and header before it is parsed', () => {
    const head = '-----BEGIN CERTIFICATE-----\n';
    expect(pemSchema.safeParse(head).success).toBe(true);
    expect(pemSchema.safeParse(head + 'A'.repeat(rpcLimits.requestPemBytesMax)).success).toBe(false);
    expect(pemSchema.safeParse(` ${head}`).success).toBe(false);
  });
});

describe('a file chunk', () => {
  it('fits into half a frame', () => {
    const { attachment } = binaryChunkSchema.shape;
    expect(fileChunkBytesMax).toBeLessThan(rpcLimits.frameBytesMax / 2);
    expect(attachment.safeParse(new Uint8Array(fileChunkBytesMax)).success).toBe(true);
    expect(attachment.safeParse(new Uint8Array(fileChunkBytesMax + 1)).success).toBe(false);
  });
});

describe('the protocol limits', () => {
  it('allow the largest frame to be buffered without closing the link', () => {
    expect(rpcLimits.bufferedBytesMax).toBeGreaterThan(rpcLimits.frameBytesMax);
  });

  it('set the enrolment timeout longer than the delay before a failed enrolment is refused', () => {
    expect(rpcLimits.enrolmentMsMax).toBeGreaterThan(rpcLimits.enrolmentRefusalDelayMs);
  });
});
