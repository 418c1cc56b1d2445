/** Finishes a rotation. Members trust the old etcd CA until their next restart. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { openMaintenance } from '../../cluster/core/open-maintenance.js';
import { failureOf } from '../../cluster/link/connect.js';
import { runLocked } from '../../store/audit/operation.js';
import { needFormer } from '../../store/ca/issued.js';
import { followOwnCas } from '../../store/ca/own-ca.js';
import { endRotation, keepRotation, readRotation } from '../../store/ca/rotation-record.js';
import { requireConsent } from '../certificates/consent.js';
import { authoritiesOf, forgetFormer } from '../certificates/rotation.js';
import { clientsOf } from '../members/clients.js';
import { certifyMembers } from './distribute-authorities.js';

export async function retireOldAuthority(context: CommandContext, yes: boolean) {
  const { cluster, nodeAddresses } = await openMaintenance(context.stateDir);
  const { state, topology } = cluster;
  const rotation = await readRotation(state);
  if (rotation === undefined)
    throw new Failure({ exit: 'refused', what: 'no exchange of CAs is under way', ...refusals.noRotation() });
  if (rotation.exchanged !== true)
    throw new Failure({
      exit: 'refused',
      what: 'not every node knows the new CAs yet',
      ...refusals.rotationEndsFirst({ exchanged: false }),
    });
  const nodes = nodeAddresses.map(({ name }) => name);
  const names = authoritiesOf(rotation);
  return withAgents(cluster, nodeAddresses, async (reached) => {
    if (reached.failures.length > 0) throw failureOf(reached.failures);
    await state.whileLocked('coordinator certs rotate-ca --finish', () =>
      followOwnCas(state, topology.pkiSettings.own),
    );
    const applications = await needFormer(state);
    const connected = await clientsOf(reached.links, nodeAddresses);
    const hosts = [...new Set(connected.map(({ address }) => address))];
    const losing = applications.length === 0 ? '' : `${applications.join(', ')} will be turned away. `;
    const others =
      hosts.length === 0
        ? ''
        : `Connected now: ${hosts.join(', ')}. Whoever knows the former CA only, a copy of the operator's certificate too, fails at the next connection. `;
    await requireConsent(
      context,
      `${losing}${others}End the trust in the former etcd CA of ${topology.name}?`,
      yes,
    );
    const order = {
      action: 'certs rotate-ca --finish',
      nodes,
      resume: `${coordinator()} certs rotate-ca --finish`,
    };
    await runLocked(state, order, async () => {
      await keepRotation(state, { ...rotation, finishing: true });
      await forgetFormer(cluster, rotation, names);
      await certifyMembers(context, cluster, reached);
      await endRotation(state);
    });
    return { names, applications };
  });
}
