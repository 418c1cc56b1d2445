/**
 * `coordinator certs rotate-ca`: CAs with other keys, by one restart of each member. The former CA certifies the next one, so that everybody
 * accepts everybody all the while. Run again, it goes on where it stopped.
 */
import { effectiveQuota } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { type Answers, askAgents, withAgents } from '../../cluster/core/ask-agents.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { pendingRestarts } from '../../cluster/core/pending-restarts.js';
import { publishToAll } from '../../cluster/core/publish-specs.js';
import { failureOf, type Reached } from '../../cluster/link/connect.js';
import { burnToken } from '../../cluster/link/join-tokens.js';
import { renewAgents, renewMembers } from '../../operations/certificates/renew-nodes.js';
import {
  authoritiesOf,
  beginRotation,
  exchangeAuthorities,
  exchangeable,
  forgetFormer,
} from '../../operations/certificates/rotation.js';
import { clientsOf } from '../../operations/members/clients.js';
import { observeRestarts } from '../../operations/rolling/observe-restarts.js';
import { checkRestarts, outageText } from '../../operations/rolling/plan/check-restarts.js';
import { restartMembers } from '../../operations/rolling/restart-members.js';
import { type Operation, runLocked } from '../../store/audit/operation.js';
import { needFormer } from '../../store/ca/issued.js';
import { followOwnCas } from '../../store/ca/own-ca.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import { endRotation, keepRotation, readRotation } from '../../store/ca/rotation-record.js';
import type { RotationRecord } from '../../store/state/records.js';
import { agree } from './ask.js';

export interface RotateFlags {
  /** Empty: all of them. */
  readonly authorities: readonly AuthorityName[];
  readonly stolen: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

export async function rotateCa(context: CommandContext, flags: RotateFlags): Promise<View> {
  const asked = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses } = asked;
  const { state, topology } = cluster;
  const underWay = await readRotation(state);
  const names =
    underWay === undefined
      ? await exchangeable(cluster, flags.authorities, flags.stolen)
      : goingOn(flags, underWay);
  const isStolen = underWay?.stolen === true || flags.stolen;
  if (underWay?.exchanged === true) {
    // Another CA may be in the topology by now.
    const others = await exchangeable(cluster, flags.authorities, false);
    if (others.some((name) => name !== 'agent' && topology.pkiSettings.own?.[name] !== undefined))
      throw unfinished(underWay);
    return resultOf(names, false, await needFormer(state));
  }
  // Cut short, it may have left the coordinator with a certificate that it does not accept itself.
  if (underWay !== undefined && !flags.dryRun)
    await state.whileLocked('coordinator certs rotate-ca', () => exchangeAuthorities(cluster, underWay));
  const restarts = names.some((name) => name !== 'agent');
  await withAgents(
    cluster,
    nodeAddresses,
    async (reached) => {
      // A member that was restarted meanwhile is healthy only when all have certificates of the next CA.
      if (underWay !== undefined && restarts && !flags.dryRun)
        await certifyMembers(context, cluster, reached);
      await refuse(asked, reached, restarts);
    },
    true,
  );
  const plan = planOf(asked, names, isStolen);
  if (flags.dryRun)
    return {
      document: { kind: 'RotateCa', outcome: 'planned', authorities: names, steps: plan },
      table: plan.map((step, at) => `${at + 1}. ${step}`).join('\n'),
      notes: ['nothing was changed'],
    };
  const outage = restarts ? outageText(nodeAddresses) : '';
  await agree(`${outage}Exchange the CAs ${names.join(', ')} of ${topology.name}?`, flags.yes);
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
      (reached) => carryOut(context, reached, rotation, operation),
      true,
    );
  });
  return resultOf(names, isStolen, await needFormer(state));
}

async function certifyMembers(
  { progress }: Pick<CommandContext, 'progress'>,
  cluster: Maintenance['cluster'],
  reached: Reached,
): Promise<void> {
  const nodes = reached.links.map(({ nodeAddress }) => nodeAddress.name);
  everybody(
    await progress.phase('Certificates of etcd', (report) => renewMembers(cluster, reached, nodes, report)),
  );
}

function goingOn({ authorities, stolen }: RotateFlags, underWay: RotationRecord): AuthorityName[] {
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
  const requests = everybody(await askAgents(reached, (link) => link.call('pki.request', { key })));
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

async function carryOut(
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
    everybody(await progress.phase('Certificates of agents', renew));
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

/** Whether the former CA goes on being trusted. */
function isForApplications(names: readonly AuthorityName[], isStolen: boolean): boolean {
  return names.includes('etcd') && !isStolen;
}

function everybody<T>({ answered, silent }: Answers<T>): Answers<T>['answered'] {
  if (silent.length > 0) throw failureOf(silent);
  return answered;
}

function resultOf(names: readonly AuthorityName[], isStolen: boolean, applications: readonly string[]): View {
  const goesOn = isForApplications(names, isStolen);
  const renew = applications.map((name) => `${coordinator()} certs client ${name}`);
  return {
    document: { kind: 'RotateCa', outcome: goesOn ? 'exchanged' : 'done', authorities: names, applications },
    table: `exchanged: the CAs ${names.join(', ')}`,
    notes: [
      ...(applications.length === 0
        ? []
        : [
            `applications with certificates of the former CA${isStolen ? ', which no member takes any more' : ''}: ${applications.join(', ')}`,
            `next: ${renew.join('; ')}`,
          ]),
      ...(goesOn
        ? [
            `when every application has the new CA and a new certificate: ${coordinator()} certs rotate-ca --finish`,
          ]
        : []),
      `exports of the state hold the former CAs: ${coordinator()} state export FILE`,
    ],
  };
}

/** The end of an exchange: members trust the former etcd CA until their next restart. */
export async function finishRotation(context: CommandContext, yes: boolean): Promise<View> {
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
    await agree(`${losing}${others}End the trust in the former etcd CA of ${topology.name}?`, yes);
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
    return {
      document: { kind: 'RotateCa', outcome: 'done', authorities: names, applications },
      table: 'the former etcd CA is not handed out any more',
      notes: [
        'clients that know it only fail at their next connection; those with a certificate of it, when their member has restarted',
        `to restart them now: ${refusals.restartPending().next}`,
        `exports of the state hold the former CAs: ${coordinator()} state export FILE`,
      ],
    };
  });
}
