/**
 * Makes certificates anew before they end, beside everything that runs: keys stay, and etcd reads the files at its next connection. Each step
 * begins with a look at what is there, so that a run that was cut short is gone on with by the next one.
 */
import { standingOf } from '@etcd-agent/pki';
import { systemClock } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { askAgents, ofWanted, type Silent, withAgents } from '../../cluster/core/ask-agents.js';
import { refuseWhileUnderWay } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import type { Reached } from '../../cluster/link/connect.js';
import { enrolledNodes } from '../../cluster/link/node-records.js';
import { audit, auditFailure } from '../../store/audit/audit.js';
import type { CertificateRow } from '../../store/ca/certificate-row.js';
import { followOwnCas } from '../../store/ca/own-ca.js';
import { type AuthorityName, nodesAhead, planRenewal } from '../../store/ca/plan/renewal.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { factsOf, knowsKeys, renewAgents, renewMembers } from './renew-nodes.js';
import { ownFacts, renewOwn } from './renew-own.js';
import { syncRevocations } from './revocation.js';

export interface Renewed {
  readonly certificates: readonly CertificateRow[];
  /** CAs that members know after their next restart. */
  readonly authorities: readonly AuthorityName[];
  /** Nodes that have some of their former certificates. */
  readonly missed: readonly Silent[];
  /** Why the agents keep theirs for now. */
  readonly agentsWait: string | undefined;
}

export interface RenewalOrder {
  /** Those that have long to go too. */
  readonly all: boolean;
  /** Of these only, beside those of the coordinator; empty: of all. */
  readonly nodes: readonly string[];
}

export async function renewCertificates(
  context: Pick<CommandContext, 'stateDir' | 'progress'>,
  order: RenewalOrder,
): Promise<Renewed> {
  const cluster = await openCluster(context.stateDir);
  const { state } = cluster;
  const record = await readClusterRecord(state);
  refuseWhileUnderWay(record);
  try {
    await followOwnCas(state, cluster.topology.pkiSettings.own);
    const now = systemClock.now();
    // Without its own certificate no agent is reached.
    const { coordinator, authorities } = planRenewal(
      { ...(await ownFacts(cluster, now)), nodes: [] },
      order.all,
      now,
    );
    const first = {
      authorities: authorities.filter((name) => name === 'agent'),
      operator: false,
      coordinator,
    };
    const certificates = await renewOwn(cluster, first, now);
    const names = cluster.nodeAddresses.map(({ name }) => name);
    const enrolled = await enrolledNodes(state, names);
    const others = await withAgents(
      cluster,
      cluster.nodeAddresses.filter(({ name }) => enrolled.has(name)),
      (reached) => renewOnNodes(context, { cluster, record, order, done: first.authorities }, reached),
      true,
    );
    const renewed = { ...others, certificates: [...certificates, ...others.certificates] };
    if (renewed.certificates.length > 0)
      await audit(state, {
        action: 'certs renew',
        outcome: renewed.missed.length === 0 ? 'ok' : 'failed',
        detail: { renewed: renewed.certificates.map(({ node, name }) => `${name} of ${node}`) },
      });
    return renewed;
  } catch (error) {
    await auditFailure(state, { action: 'certs renew' }, error);
    throw error;
  }
}

interface Parts {
  readonly cluster: Cluster;
  readonly record: ClusterRecord | undefined;
  readonly order: RenewalOrder;
  /** CAs that were renewed a moment ago. */
  readonly done: readonly AuthorityName[];
}

async function renewOnNodes(
  { progress }: Pick<CommandContext, 'progress'>,
  { cluster, record, order, done }: Parts,
  all: Reached,
): Promise<Renewed> {
  const reached = ofWanted(all, record ?? { unwanted: [] });
  const { answered, silent } = await askAgents(reached, (link) =>
    link.call('node.observe', { etcd: 'leave' }),
  );
  const now = systemClock.now();
  const facts = {
    ...(await ownFacts(cluster, now)),
    nodes: answered.map(({ nodeAddress, value }) => factsOf(nodeAddress.name, value.certificates)),
  };
  refuseOldState(record, reached, nodesAhead(facts));
  const plan = planRenewal(facts, order.all, now);
  const authorities = plan.authorities.filter((name) => !done.includes(name));
  const certificates = await renewOwn(cluster, { authorities, operator: false, coordinator: false }, now);
  const isAsked = (node: string) => order.nodes.length === 0 || order.nodes.includes(node);
  // One that has none gets its first by the bootstrap.
  const members = facts.nodes
    .filter(({ node, etcd }) => plan.members.includes(node) && isAsked(node) && etcd !== undefined)
    .map(({ node }) => node);
  const missed = silent.filter(({ nodeAddress }) => isAsked(nodeAddress.name));
  if (members.length > 0) {
    const renewed = await progress.phase('Certificates of etcd', (report) =>
      renewMembers(cluster, reached, members, report),
    );
    certificates.push(...renewed.answered.flatMap(({ value }) => value));
    missed.push(...renewed.silent);
  }
  missed.push(...(await syncRevocations(cluster.state, reached.links)));
  const agents = plan.agents.filter(isAsked);
  let agentsWait: string | undefined;
  if (agents.length > 0 && record?.completedAt !== undefined) {
    const older = answered.filter(({ value }) => !knowsKeys(value.certificates));
    const against = [...silent, ...older].map(({ nodeAddress }) => nodeAddress.name);
    if (against.length > 0) agentsWait = `${against.join(', ')} must answer, with a current etcd-agent`;
    else {
      const renewed = await progress.phase('Certificates of agents', () =>
        renewAgents(cluster, record, reached, agents),
      );
      certificates.push(...renewed.answered.flatMap(({ value }) => value));
      missed.push(...renewed.silent);
    }
  }
  // Last: while it is due, others are looked at (commands/with-renewal.ts).
  const operator =
    plan.operator && (order.all || missed.length === 0 || standingOf(facts.operator, now) !== 'good');
  certificates.push(...(await renewOwn(cluster, { authorities: [], operator, coordinator: false }, now)));
  return { certificates, authorities: [...done, ...authorities], missed, agentsWait };
}

/** Another copy of this state is in use: certificates by an older topology would take names away. */
function refuseOldState(
  record: ClusterRecord | undefined,
  { links }: Reached,
  ahead: readonly string[],
): void {
  const newer = links
    .filter(({ hello }) => hello.generation > (record?.generation ?? 0))
    .map(({ nodeAddress }) => nodeAddress.name);
  const where = [...new Set([...newer, ...(record?.completedAt === undefined ? [] : ahead)])];
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `this state is older than what ${where.join(', ')} got from another copy of it: no certificate was renewed there`,
    ...refusals.stateOlder(),
  });
}
