/** Rotates the CAs with one restart per member. The old CA cross-signs the new one, so nodes accept each other throughout. A second run resumes. */
import { effectiveQuota } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { askAgents, withAgents } from '../../cluster/core/ask-agents.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import type { Reached } from '../../cluster/link/connect.js';
import { runLocked } from '../../store/audit/operation.js';
import { needFormer } from '../../store/ca/issued.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import { readRotation } from '../../store/ca/rotation-record.js';
import type { RotationRecord } from '../../store/state/records.js';
import { requireConsent } from '../certificates/consent.js';
import { authoritiesOf, beginRotation, exchangeAuthorities, exchangeable } from '../certificates/rotation.js';
import { observeRestarts } from '../rolling/observe-restarts.js';
import { checkRestarts, outageText } from '../rolling/plan/check-restarts.js';
import {
  allAnswers,
  certifyMembers,
  distributeAuthorities,
  isForApplications,
} from './distribute-authorities.js';

export interface RotationRequest {
  /** Empty: all of them. */
  readonly authorities: readonly AuthorityName[];
  readonly stolen: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

type RotationResult = { readonly names: readonly AuthorityName[] } & (
  | { readonly kind: 'planned'; readonly plan: readonly string[] }
  | { readonly kind: 'rotated'; readonly isStolen: boolean; readonly applications: readonly string[] }
);

export async function rotateAuthorities(
  context: CommandContext,
  request: RotationRequest,
): Promise<RotationResult> {
  const asked = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses } = asked;
  const { state, topology } = cluster;
  const underWay = await readRotation(state);
  const names =
    underWay === undefined
      ? await exchangeable(cluster, request.authorities, request.stolen)
      : goingOn(request, underWay);
  const isStolen = underWay?.stolen === true || request.stolen;
  if (underWay?.exchanged === true) {
    // Another CA may be in the topology by now.
    const others = await exchangeable(cluster, request.authorities, false);
    if (others.some((name) => name !== 'agent' && topology.pkiSettings.own?.[name] !== undefined))
      throw unfinished(underWay);
    return { kind: 'rotated', names, isStolen: false, applications: await needFormer(state) };
  }
  // Cut short, it may have left the coordinator with a certificate that it does not accept itself.
  if (underWay !== undefined && !request.dryRun)
    await state.whileLocked('coordinator certs rotate-ca', () => exchangeAuthorities(cluster, underWay));
  const restarts = names.some((name) => name !== 'agent');
  await withAgents(
    cluster,
    nodeAddresses,
    async (reached) => {
      // A member that was restarted meanwhile is healthy only when all have certificates of the next CA.
      if (underWay !== undefined && restarts && !request.dryRun)
        await certifyMembers(context, cluster, reached);
      await refuse(asked, reached, restarts);
    },
    true,
  );
  const plan = planOf(asked, names, isStolen);
  if (request.dryRun) return { kind: 'planned', names, plan };
  const outage = restarts ? outageText(nodeAddresses) : '';
  await requireConsent(
    context,
    `${outage}Exchange the CAs ${names.join(', ')} of ${topology.name}?`,
    request.yes,
  );
  const resume = `${coordinator()} certs rotate-ca`;
  const order = { action: 'certs rotate-ca', nodes: nodeAddresses.map(({ name }) => name), plan, resume };
  await runLocked(state, order, async (operation) => {
    const rotation = (await readRotation(state)) ?? (await beginRotation(state, names, isStolen));
    await operation.step('new CAs', () =>
      context.progress.phase('New CAs', () => exchangeAuthorities(cluster, rotation)),
    );
    await withAgents(
      cluster,
      nodeAddresses,
      (reached) => distributeAuthorities(context, reached, rotation, operation),
      true,
    );
  });
  return { kind: 'rotated', names, isStolen, applications: await needFormer(state) };
}

function goingOn({ authorities, stolen }: RotationRequest, underWay: RotationRecord): AuthorityName[] {
  const names = authoritiesOf(underWay);
  const isAnother = authorities.some((name) => !names.includes(name)) || (stolen && underWay.stolen !== true);
  if (isAnother || underWay.finishing === true) throw unfinished(underWay);
  return names;
}

function unfinished(underWay: RotationRecord): Failure {
  return new Failure({
    exit: 'refused',
    what: `the exchange of the CAs ${authoritiesOf(underWay).join(', ')} has not ended`,
    ...refusals.rotationEndsFirst({ exchanged: underWay.exchanged === true }),
  });
}

/** Throws Failure where a node does not answer, is too old or must not be restarted now. */
async function refuse(maintenance: Maintenance, reached: Reached, restarts: boolean): Promise<void> {
  const { cluster, nodeAddresses } = maintenance;
  const { key } = cluster.topology.pkiSettings.leaf;
  const requests = allAnswers(await askAgents(reached, (link) => link.call('pki.request', { key })));
  const older = requests.filter(({ value }) => value.client === undefined);
  if (older.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `the etcd-agent of ${older.map(({ nodeAddress }) => nodeAddress.name).join(', ')} knows one CA at a time`,
      ...refusals.agentsTooOld(),
    });
  const nodes = nodeAddresses.map(({ name }) => name);
  const quotaBytes = effectiveQuota(cluster.topology.etcd);
  if (restarts)
    checkRestarts(await observeRestarts(maintenance, reached, quotaBytes), {
      nodes,
      quotaBytes,
      what: 'the CAs cannot be rotated now',
    });
}

function planOf(
  { nodeAddresses }: Maintenance,
  names: readonly AuthorityName[],
  isStolen: boolean,
): string[] {
  const restarts = names.filter((name) => name !== 'agent');
  const all = nodeAddresses.map(({ name }) => name).join(', ');
  return [
    `make new CAs: ${names.join(', ')}`,
    `certificates of the new CAs for ${all}; nothing restarts`,
    ...(restarts.length === 0 ? [] : [`restart ${all}, one at a time: they trust the new CAs then`]),
    isForApplications(names, isStolen)
      ? 'applications go on with their certificates: the former etcd CA is trusted until certs rotate-ca --finish'
      : 'nobody trusts the former CAs any more',
  ];
}
