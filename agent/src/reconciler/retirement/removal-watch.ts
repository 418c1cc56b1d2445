/** Lets a node that missed its removal learn of it from the other agents, which reject its ordinary connections. */
import { readCertificate } from '@etcd-agent/pki';
import type { MembershipReport } from '@etcd-agent/protocol';
import { isCurrentCertificate } from '../../certificates/current-certificate.js';
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost, AgentSpecEntry } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import type { StoredIdentity } from '../../host/state/store.js';
import { otherMembers, removalWitnesses } from './plan/plan-retirement.js';

const everyMs = 3_000;

type MembershipQuery = (peer: AgentSpecEntry, self: StoredIdentity) => Promise<MembershipReport>;

interface LocalNode {
  readonly healer: Pick<Healer, 'lastAssessment' | 'assess'>;
  retire(by: string, generation: number): Promise<void>;
}

export function watchForRemoval({ clock, log }: AgentHost, node: LocalNode, query: MembershipQuery): Loop {
  const loop = new Loop();
  loop.start(clock, {
    iterate: () => retireIfRemoved(node, query),
    delayMs: () => everyMs,
    onError: (error) => log.error({ err: error }, 'cannot retire this node'),
  });
  return loop;
}

export async function retireIfRemoved(node: LocalNode, query: MembershipQuery): Promise<void> {
  const assessment = node.healer.lastAssessment();
  if (assessment === undefined || !mayBeRemoved(assessment)) return;
  const { spec, identity } = assessment;
  const reports = new Map<string, MembershipReport>();
  await Promise.allSettled(
    otherMembers(spec).map(async (peer) => reports.set(peer.name, await query(peer, identity))),
  );
  const witnesses = removalWitnesses(spec, reports);
  if (witnesses === undefined) return;
  // The member may have started to serve since the last observation.
  const fresh = await node.healer.assess();
  if (fresh !== undefined && mayBeRemoved(fresh)) await node.retire(witnesses.join(', '), spec.generation);
}

function mayBeRemoved({ spec, identity, observed: { own, peers } }: HealAssessment): boolean {
  const servesInQuorum = 'healthy' in own && own.healthy;
  if (servesInQuorum || peers.every(({ kind }) => kind === 'up')) return false;
  // A host that was just enrolled again has a key that no spec lists yet.
  const certificate = readCertificate(identity.certificate);
  return spec.agents.some((agent) => agent.name === spec.node && isCurrentCertificate(certificate, agent));
}
