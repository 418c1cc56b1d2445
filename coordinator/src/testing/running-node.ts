/** One host of a `RunningCluster`: its etcd member and its agent. */

import { type Member, memberId } from '@etcd-agent/etcd';
import type { MemberSpec, NodeObservation, PendingRestart, Revocations } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../store/state/records.js';
import type { NodeAddress } from '../store/topology/node-addresses.js';
import { observationOf } from './bootstrap-scenarios.js';
import type { fakeLink } from './fake-agents.js';
import { healStatusOf, latencyOf, peerView } from './healing.js';

type Handlers = Parameters<typeof fakeLink>[1];
export type AgentHandlers = { -readonly [M in keyof Handlers]: Handlers[M] };

export class RunningNode {
  readonly name: string;
  /** The node's entry in etcd's member list. */
  entry: Member;
  isListed = true;
  isUp = true;
  isAgentUp = true;
  isRetired = false;
  clientURL: string;
  version = '3.5.30';
  installedVersion = '3.5.30';
  fileBytes = 1024 ** 2;
  quotaBytes = 2 * 1024 ** 3;
  hash = 1;
  revision = '100';
  pid = 1;
  generation = 3;
  /** The last spec that the agent received during the test. */
  spec: MemberSpec | undefined;
  /** The agent's spec at the last restart of etcd. */
  runningSpec: MemberSpec | undefined;
  revoked: Revocations | null = null;
  pendingRestart: PendingRestart = { settings: [], trust: false, program: false };
  /** Overrides fields of the agent's observation. */
  observation: Partial<NodeObservation> = {};
  /** Overrides methods of the agent. */
  handlers: AgentHandlers = {};
  afterRestart: () => unknown = () => {};

  constructor(
    readonly address: NodeAddress,
    private readonly record: ClusterRecord,
  ) {
    const { name, peerURL, clientURL } = address;
    const id = memberId(record.members.find((each) => each.name === name)!.memberId);
    this.name = name;
    this.clientURL = clientURL;
    this.entry = { id, name, peerURLs: [peerURL], clientURLs: [clientURL], role: 'voter', started: true };
  }

  set(change: Partial<RunningNode>): void {
    Object.assign(this, change);
  }

  restart(): void {
    this.pid += 1;
    this.isUp = true;
    this.version = this.installedVersion;
    this.runningSpec = this.spec;
    this.quotaBytes = this.spec?.etcd.quotaBackendBytes ?? this.quotaBytes;
    this.clientURL =
      this.spec?.agents.find(({ name }) => name === this.name)?.clientURLs?.[0] ?? this.clientURL;
    this.pendingRestart = { settings: [], trust: false, program: false };
    this.afterRestart();
  }

  /** Returns the agent methods that involve no other node. */
  localHandlers(): AgentHandlers {
    return {
      'node.observe': () => this.observe(),
      'node.retire': () => {
        this.isRetired = true;
        return {};
      },
      'heal.status': () => healStatusOf(this.name),
      'node.dependents': () => ({ units: [] }),
      'peer.drain': () => ({ drain: null, blocksChanges: false }),
      'outages.expect': () => ({}),
      'pki.peerError': () => ({ error: null }),
      'heal.durations': () => ({}),
      'peer.view': () => peerView(this.name),
      'peer.latency': () => latencyOf(),
      'files.rewritten': () => ({ files: [] }),
      'outages.list': () => ({ reports: [] }),
      'clients.rejected': () => ({ clients: [] }),
      'disk.budget': () => ({ shortRetention: null, kept: [], workingCopies: [] }),
      'stateCopy.describe': () => ({ version: null, path: '' }),
      'preflight.config': () => ({ problems: [], changed: [] }),
      'install.look': () => ({ etcd: { kind: 'found', version: this.installedVersion } }) as never,
      'etcd.trial': () => ({ state: 'none', why: '' }),
      'etcd.plaintextConnections': () => ({ incoming: [], own: [] }),
      'rehearsal.checkHost': () => ({ problems: [], awaitsProbe: false, databaseBytes: null }),
      'rehearsal.run': () => ({ kind: 'served' }),
      'pki.rehearse': () => ({ kind: 'served' }),
      'spec.get': () => ({ spec: this.spec ?? null }),
      'spec.apply': ({ spec }) => {
        this.set({ spec, generation: spec.generation });
        return { changed: true };
      },
      'pki.installed': () => ({ certificates: null }),
      'pki.revocations': () => ({ lists: this.revoked }),
      'pki.revoke': (revoked) => {
        this.revoked = revoked;
        return {};
      },
    };
  }

  private observe(): NodeObservation {
    const etcd = this.isUp
      ? { kind: 'answering', healthy: true, version: this.version }
      : { kind: 'unreachable', why: 'down' };
    return observationOf(this.address, this.record, {
      etcd: etcd as NodeObservation['etcd'],
      service: { kind: this.isUp ? 'active' : 'failed', pid: this.pid },
      ...(this.isUp && { pendingRestart: this.pendingRestart }),
      ...this.observation,
    });
  }
}

/** A handler for a request whose connection breaks. */
export function brokenConnection(): never {
  throw new Error('connection reset');
}

export function failedGuard(guard: string) {
  return { guard, ok: false, reason: `the ${guard} check failed` };
}
