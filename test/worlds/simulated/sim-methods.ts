/**
 * The agent methods that a coordinator command may call. The real handlers serve those that use only `AgentHost`. The
 * others open sockets, start programs or sign certificates, so they are modelled here.
 */

import { scanSnapshot } from '@etcd-agent/etcd';
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import { applyCommand } from './etcd-apply.js';
import { cloneDisk } from './etcd-disk.js';
import type { SimHost } from './sim-host.js';

export const realMethods: ReadonlySet<keyof AgentMethods> = new Set([
  'agent.hello',
  'disk.damage',
  'etcd.restart',
  'etcd.start',
  'etcd.trial',
  'heal.dispute',
  'heal.status',
  'maintenance.hold',
  'member.remove',
  'member.replace',
  'node.dependents',
  'node.observe',
  'node.retire',
  'operation.look',
  'operation.place',
  'operation.putBack',
  'operation.quarantine',
  'operation.stage',
  'operation.start',
  'peer.drain',
  'peer.independence',
  'peer.latency',
  'peer.logEntry',
  'pki.installed',
  'spec.apply',
  'spec.get',
  'spec.restore',
] as const);

type Models = Partial<RpcHandlers<AgentMethods, SimHost>>;

const snapshotMethods: Models = {
  'snapshot.beginBinary': async ({ sha256, bytes }, host) => ({
    received: host.snapshots.has(sha256) ? bytes : 0,
  }),
  async 'snapshot.binaryPiece'({ sha256, attachment }, host) {
    host.snapshots.add(sha256);
    return { received: attachment.length };
  },
  'snapshot.verify': async ({ sha256 }, host) => host.snapshot(sha256).stored,
  'snapshot.test': async ({ sha256 }, host) => host.snapshot(sha256).stored,
  'snapshot.describe': async ({ sha256 }, host) => ({
    backend: { revision: String(host.snapshot(sha256).data.revision), members: [] },
    auth: { enabled: false, users: [] },
  }),
  'snapshot.scan': ({ sha256, query }, host) =>
    scanSnapshot(
      async (offset, length) => host.snapshot(sha256).file.subarray(offset, offset + length),
      query,
    ),
  'snapshot.check': async () => ({ defect: null }),
  'snapshot.withoutMetadata': async () => ({ names: [] }),
  'snapshot.defects': async () => ({ defects: {} }),
  'snapshot.progress': async () => ({ task: null, writtenBytes: 0 }),
  'outages.expect': async () => ({}),
  'routine.postpone': async () => ({}),
  'snapshot.grant': async () => ({}),
  async 'snapshot.pull'({ sha256 }, host) {
    host.snapshots.add(sha256);
    return { kind: 'stored' };
  },
  'work.begin': async () => ({}),
  'work.end': async () => ({}),
  'work.keep': async () => ({}),
  'work.space': async () => ({ otherDiskBytes: 0, memberCopyBytes: 0, databaseBytes: 0, evictableBytes: 0 }),
  'work.forecast': async (_, host) => ({
    remainingBytes: host.freeBytes(),
    snapshotMissingBytes: 0,
    displaced: [],
  }),
  'snapshot.forget': async ({ sha256 }, host) => ({ removed: host.snapshots.delete(sha256) }),
  'snapshot.list': async (_, host) => ({ ...storedSnapshots(host), schedule: null }),
  'snapshot.available': async (_, host) => ({ ...storedSnapshots(host), unreadable: null }),
  async 'snapshot.readBinary'({ sha256 }, host) {
    const { file } = host.snapshot(sha256);
    return { bytes: file.length, attachment: new Uint8Array(file) };
  },
  /** Replays the whole log of the quarantined data, as the agent's temporary etcd does. */
  async 'snapshot.ofOperation'({ operation }, host) {
    const found = host.disk.members().find(({ path }) => path.includes(`.quarantine-${operation}`));
    if (found === undefined) throw new Fault('refused', 'this operation has moved no data aside');
    const copy = cloneDisk(found.disk);
    for (const { command } of copy.log.slice(copy.applied.index)) applyCommand(copy.applied, command);
    const { stored } = host.outside.snapshots.save(copy);
    host.snapshots.add(stored.sha256);
    return stored;
  },
};

/** Hosts keep their initial certificates, which already cover the address after a move. */
const certificateMethods: Models = {
  'pki.request': async (_, { outside: { identity } }) => ({
    etcd: identity.etcd.request,
    peer: identity.peer.request,
    client: identity.etcd.request,
  }),
  'pki.rehearse': async () => ({ kind: 'served' }),
  'pki.peerError': async () => ({ error: null }),
  'pki.replace': async () => ({ problem: null }),
  'pki.revocations': async (_, { revoked }) => ({
    lists: { etcd: [...revoked.etcd], peer: [...revoked.peer] },
  }),
  async 'pki.revoke'({ etcd, peer }, { revoked }) {
    for (const serial of etcd) revoked.etcd.add(serial);
    for (const serial of peer) revoked.peer.add(serial);
    return {};
  },
};

/** Every check of a host passes. */
const checkMethods: Models = {
  async 'disk.report'(_, host) {
    const { observedAt, spec, service } = await host.handleRequest('node.observe', { etcd: 'leave' });
    const why = 'the report is not simulated';
    return {
      node: host.node,
      observedAt,
      spec,
      service,
      dataDir: host.spec()?.etcd.dataDir ?? null,
      etcd: { kind: 'silent', why },
      data: { kind: 'unknown', why },
      quarantines: [],
      remembered: [],
      served: null,
      paused: false,
    };
  },
  'preflight.security': async () => ({ errors: [] }),
  async 'preflight.begin'(_, host) {
    const { observedAt, service, dataDir } = await host.handleRequest('node.observe', { etcd: 'leave' });
    const port = { kind: host.service.process === undefined ? 'listening' : 'ownEtcd' } as const;
    return {
      now: observedAt,
      etcd: installedEtcd(host),
      service: { manager: host.service.flavour, state: service, unit: { style: 'ours', detail: '' } },
      addresses: host.machine.addresses,
      dataDir: host.spec() === undefined ? { kind: 'missing' } : dataDir,
      disk: { kind: 'measured', freeBytes: host.freeBytes(), fsyncMsMedian: 1, fsyncMsMax: 1 },
      environment: { proxies: [], overridden: [] },
      memory: { totalBytes: 16 * 1024 ** 3, availableBytes: 12 * 1024 ** 3, swapUsedBytes: 0 },
      account: { kind: 'notUsed' },
      ports: { client: port, peer: port },
    };
  },
  'preflight.probe': async ({ targets }, { machine }) => ({
    results: targets.map((target) => ({
      target,
      // A host that has moved connects from its new address.
      outcome: {
        kind: 'reached',
        sourceAddress: machine.addresses.findLast((each) => each !== '127.0.0.1')!,
      },
      ms: 1,
    })),
  }),
  'preflight.end': async () => ({}),
  'rehearsal.checkHost': async () => ({ problems: [], awaitsProbe: false, databaseBytes: null }),
  'rehearsal.run': async () => ({ kind: 'served' }),
  'etcd.connections': async () => ({ incoming: [], own: [] }),
  'etcd.plaintextConnections': async () => ({ incoming: [], own: [] }),
  'etcd.upgradeFacts': async (_, host) => ({
    freeBytes: host.freeBytes(),
    memberChangesInLog: null,
    v2Keys: 0,
    v2Requests: 0,
  }),
  async 'etcd.storedMembers'(_, host) {
    const members = host.disk.member(host.spec()!.etcd.dataDir)?.applied.members ?? [];
    return { members: members.map(({ id, role, peerURLs }) => ({ id, role, peerURLs: [...peerURLs] })) };
  },
  'install.look': async (_, host) => ({
    etcd: installedEtcd(host),
    installed: null,
    directory: null,
    architecture: 'x64',
    installPackage: { kind: 'unavailable', why: 'the simulation has no package manager' },
    held: null,
    unfinished: false,
  }),
};

export const modelledMethods: Models = { ...snapshotMethods, ...certificateMethods, ...checkMethods };

function installedEtcd({ packagedEtcdVersion }: SimHost) {
  return { kind: 'found', path: '/usr/bin/etcd', version: packagedEtcdVersion } as const;
}

function storedSnapshots(host: SimHost) {
  const snapshots = [...host.snapshots].map((sha256) => host.snapshot(sha256).stored);
  return { directory: '/snapshots', freeBytes: host.freeBytes(), snapshots };
}
