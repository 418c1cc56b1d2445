/** Gives agents and members certificates from the new CAs, and restarts the members so that they trust them. */
import { coordinator } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { Answers } from '../../cluster/core/ask-agents.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { pendingRestarts } from '../../cluster/core/pending-restarts.js';
import { publishToAll } from '../../cluster/core/publish-specs.js';
import { failureOf, type Reached } from '../../cluster/link/connect.js';
import { burnToken } from '../../cluster/link/join-tokens.js';
import type { Operation } from '../../store/audit/operation.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import { endRotation, keepRotation } from '../../store/ca/rotation-record.js';
import type { RotationRecord } from '../../store/state/records.js';
import { renewAgents, renewMembers } from '../certificates/renew-nodes.js';
import { authoritiesOf, forgetFormer } from '../certificates/rotation.js';
import { restartMembers } from '../rolling/restart-members.js';

export async function distributeAuthorities(
  context: CommandContext,
  reached: Reached,
  rotation: RotationRecord,
  operation: Operation,
): Promise<void> {
  const { progress } = context;
  // Anew: the operator's certificate is another one now.
  const maintenance = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses } = maintenance;
  const nodes = nodeAddresses.map(({ name }) => name);
  const certifyAgents = async () => {
    // Anew: each publication leaves another one.
    const { record } = await openMaintenance(context.stateDir);
    const renew = () => renewAgents(cluster, record, reached, nodes);
    allAnswers(await progress.phase('Certificates of agents', renew));
  };
  const names = authoritiesOf(rotation);
  const ofEtcd = names.filter((name) => name !== 'agent');
  if (names.includes('agent')) await operation.step('certificates of agents', certifyAgents);
  if (ofEtcd.length > 0) {
    await operation.step('certificates of members', () => certifyMembers(context, cluster, reached));
    const waiting = await pendingRestarts(reached);
    await publishToAll(cluster, (await openMaintenance(context.stateDir)).record, reached);
    await restartMembers(context, {
      ...{ maintenance, reached, repairs: [], operation },
      nodes: nodes.filter((node) => waiting.get(node)?.trust !== false),
      resume: () => `${coordinator()} certs rotate-ca --yes`,
    });
  }
  // Applications know the etcd CA only.
  const left = names.filter((name) => name !== 'etcd' || rotation.stolen === true);
  await forgetFormer(cluster, rotation, left);
  if (left.includes('agent')) {
    await operation.step('agents forget the former CA', certifyAgents);
    // They name the former CA.
    for (const file of await cluster.state.names('tokens'))
      await burnToken(cluster.state, file.replace(/\.json$/, ''));
  }
  if (left.some((name) => name !== 'agent')) await certifyMembers(context, cluster, reached);
  if (isForApplications(names, rotation.stolen === true))
    await keepRotation(cluster.state, { ...rotation, exchanged: true });
  else await endRotation(cluster.state);
}

export async function certifyMembers(
  { progress }: Pick<CommandContext, 'progress'>,
  cluster: Maintenance['cluster'],
  reached: Reached,
): Promise<void> {
  const nodes = reached.links.map(({ nodeAddress }) => nodeAddress.name);
  allAnswers(
    await progress.phase('Certificates of etcd', (report) => renewMembers(cluster, reached, nodes, report)),
  );
}

/** Whether the former CA goes on being trusted. */
export function isForApplications(names: readonly AuthorityName[], isStolen: boolean): boolean {
  return names.includes('etcd') && !isStolen;
}

export function allAnswers<T>({ answered, silent }: Answers<T>): Answers<T>['answered'] {
  if (silent.length > 0) throw failureOf(silent);
  return answered;
}
