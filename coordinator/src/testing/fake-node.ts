/** A node of `certifiedCluster`: an agent that stores what it receives, and the status of its member. */
import { EtcdError, type EtcdErrorKind } from '@etcd-agent/etcd';
import { createCsr, generateKey } from '@etcd-agent/pki';
import {
  type AgentMethods,
  Fault,
  type MemberSpec,
  type NodeObservation,
  type Revocations,
  type RpcParams,
} from '@etcd-agent/protocol';
import type { NodeLink } from '../cluster/link/dial-node.js';
import type { MemberClientFactory } from '../cluster/members/probe-members.js';
import type { ClusterRecord } from '../store/state/records.js';
import type { NodeAddress } from '../store/topology/node-addresses.js';
import { observationOf } from './bootstrap-scenarios.js';
import { fakeLink } from './fake-agents.js';

export interface NodePki {
  readonly requests: Readonly<Record<'etcd' | 'peer' | 'client', string>>;
  readonly identity: RpcParams<AgentMethods, 'link.renew'>;
  readonly certificates: RpcParams<AgentMethods, 'pki.replace'>['certificates'];
}

/** Responses need only the fields that the code under test reads. */
type Handlers = {
  -readonly [M in keyof AgentMethods]?: ((params: RpcParams<AgentMethods, M>) => unknown) | undefined;
};

export const failingCall = (): Promise<never> => Promise.reject(new Fault('refused', 'injected failure'));

export async function newCsr(): Promise<string> {
  return createCsr({
    key: await generateKey({ algo: 'ecdsa', size: 256 }),
    subject: { CN: 'test', names: [] },
  });
}

export class FakeNode {
  isAgentDown = false;
  /** Decides whether the member fails a request that presents this client certificate. */
  etcdError: (certificate: string | undefined) => EtcdErrorKind | undefined = () => undefined;
  certificates: NodePki['certificates'];
  identity: NodePki['identity'];
  revoked: Revocations = { etcd: [], peer: [] };
  spec: MemberSpec | null = null;
  login: string | null = null;
  observation: Partial<NodeObservation> = {};
  readonly link: NodeLink;
  readonly handlers: Handlers = {
    'node.observe': () =>
      observationOf(this.address, this.record, {
        pendingRestart: { settings: [], trust: true, program: false },
        ...this.observation,
      }),
    'pki.request': async ({ newKeys }) =>
      newKeys
        ? { etcd: await newCsr(), peer: await newCsr(), client: await newCsr() }
        : this.initial.requests,
    'node.dependents': () => ({ units: [] }),
    'peer.drain': () => ({ drain: null, blocksChanges: false }),
    'outages.expect': () => ({}),
    'pki.peerError': () => ({ error: null }),
    'link.request': async () => ({ request: await newCsr() }),
    'pki.installed': () => ({ certificates: this.certificates }),
    'pki.rehearse': () => ({ kind: 'served' }),
    'pki.replace': ({ certificates }) => {
      this.certificates = certificates;
      return { problem: null };
    },
    'pki.revocations': () => ({ lists: this.revoked }),
    'pki.revoke': (lists) => {
      this.revoked = lists;
    },
    'link.renew': (identity) => {
      this.identity = identity;
    },
    'spec.get': () => ({ spec: this.spec }),
    'spec.apply': ({ spec }) => {
      this.spec = spec;
    },
    'login.get': () => ({ login: this.login }),
    'login.set': ({ login }) => {
      this.login = login;
    },
  };

  constructor(
    readonly address: NodeAddress,
    private readonly record: ClusterRecord,
    readonly initial: NodePki,
  ) {
    this.certificates = initial.certificates;
    this.identity = initial.identity;
    this.link = fakeLink(address, this.handlers as Parameters<typeof fakeLink>[1]);
    Object.defineProperty(this.link, 'certificate', { get: () => this.identity.certificate });
  }

  get hasNewCertificates(): boolean {
    return this.certificates !== this.initial.certificates;
  }

  reader(certificate: string | undefined): ReturnType<MemberClientFactory> {
    const { name, clientURL: endpoint } = this.address;
    const members = this.record.members.map((each) => ({
      ...each,
      id: each.memberId,
      clientURLs: [],
      role: 'voter',
      started: true,
    }));
    const respond = (response: object) => async () => {
      const kind = this.etcdError(certificate);
      if (kind !== undefined) throw new EtcdError(kind, endpoint, kind);
      return response;
    };
    return {
      endpoint,
      linearizableRead: respond({ tookMs: 1 }),
      memberList: respond(members),
      status: respond({
        memberId: members.find((each) => each.name === name)!.id,
        leader: members[0]!.id,
        version: '3.5.16',
        dbSizeBytes: 1,
        raftAppliedIndex: '9',
        errors: [],
      }),
      close() {},
    } as unknown as ReturnType<MemberClientFactory>;
  }
}
