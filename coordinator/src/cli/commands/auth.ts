/** `coordinator auth status|enable|disable`: etcd's access control, switched on only where nobody who is known loses access by it. */
import { type AccessClient, minorOf } from '@etcd-agent/etcd';
import { readCertificate } from '@etcd-agent/pki';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { askAgents, withAgents } from '../../cluster/core/ask-agents.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { runningVersions } from '../../cluster/core/plan/versions.js';
import { withAccess } from '../../cluster/core/with-access.js';
import { failureOf, type Reached } from '../../cluster/link/connect.js';
import {
  type Access,
  type Application,
  type LockedOut,
  lockedOut,
} from '../../operations/clients/plan/access.js';
import { clientsOf } from '../../operations/members/clients.js';
import { blockers } from '../../operations/rolling/plan/next-member.js';
import { runLocked } from '../../store/audit/operation.js';
import { readIssued, stillValid } from '../../store/ca/issued.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { table } from '../output/table.js';
import { agree } from './ask.js';

export async function authStatus({ stateDir }: CommandContext): Promise<View> {
  const maintenance = await openMaintenance(stateDir);
  const applications = await applicationsOf(maintenance.cluster.state);
  const { isOn, ...known } = await withAccess(maintenance, look);
  const { users } = known;
  const locked = lockedOut(applications, known);
  const rows = users.map(({ name, roles }) => ({ name, roles, usedBy: usersOf(name, applications) }));
  return {
    document: { kind: 'AccessControl', enabled: isOn, users: rows, lockedOut: locked },
    table: [
      `access control is ${isOn ? 'on' : 'off'}`,
      ...(rows.length === 0
        ? []
        : [
            table(
              ['USER', 'ROLES', 'USED BY'],
              rows.map(({ name, roles, usedBy }) => [name, roles.join(', '), usedBy.join(', ')]),
            ),
          ]),
    ].join('\n\n'),
    exit: isOn && locked.length > 0 ? 'degraded' : 'ok',
    notes:
      locked.length === 0 ? [] : [...locked.map(sentence), `next: ${refusals.lockedOut({ locked }).next}`],
  };
}

export async function authEnable(context: CommandContext, yes: boolean): Promise<View> {
  const maintenance = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses } = maintenance;
  const { state, topology } = cluster;
  const done = (table: string, notes: readonly string[] = []): View => ({
    document: { kind: 'AccessControl', enabled: true },
    ...{ table, notes: [...notes] },
  });
  const { isOn, ...known } = await withAccess(maintenance, look);
  if (isOn) return done('access control is on already');
  const observed = await maintenance.observe();
  const minors = new Set(runningVersions(observed.members).map(minorOf));
  if (minors.size > 1)
    throw new Failure({
      exit: 'refused',
      what: `authentication cannot be enabled while members run etcd ${[...minors].join(' and ')}`,
      ...refusals.upgradeInstead(),
    });
  const where = blockers(observed);
  if (where.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'access control stays off: nobody could see whether every member lets the agents in',
      where,
      ...refusals.onlyWhenHealthy(),
    });
  const locked = lockedOut(await applicationsOf(state), known);
  if (locked.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'applications would be turned away; access control stays off',
      where: locked.map(sentence),
      ...refusals.lockedOut({ locked }),
    });
  const connected = await withAgents(cluster, nodeAddresses, async (reached) => {
    await refuseNameless(reached);
    return clientsOf(reached.links, nodeAddresses);
  });
  const hosts = [...new Set(connected.map(({ address }) => address))];
  const others =
    hosts.length === 0
      ? ''
      : `Connected now: ${hosts.join(', ')}. Whoever has no certificate of "certs list" there is turned away, unless it is a copy of the operator's; Patroni is turned away with that too. `;
  await agree(`${others}Switch on the access control of ${topology.name}?`, yes);
  await runLocked(state, { action: 'auth enable', resume: `${coordinator()} auth enable` }, () =>
    withAccess(maintenance, async (access) => {
      await access.addRoot();
      await access.enable();
      try {
        await refuseStrangers(maintenance);
      } catch (error) {
        await access.disable();
        throw error;
      }
    }),
  );
  return done('access control is on', [
    ...(hosts.length === 0 ? [] : [`connected: ${hosts.join(', ')}`]),
    `where an application is refused: ${coordinator()} auth disable`,
  ]);
}

export async function authDisable({ stateDir }: CommandContext, yes: boolean): Promise<View> {
  const maintenance = await openMaintenance(stateDir);
  const { state, topology } = maintenance.cluster;
  await agree(`Let every client with a certificate of ${topology.name} read and write all keys?`, yes);
  await runLocked(state, { action: 'auth disable', resume: `${coordinator()} auth disable` }, () =>
    withAccess(maintenance, (access) => access.disable()),
  );
  return {
    document: { kind: 'AccessControl', enabled: false },
    table: 'access control is off; users and roles stay',
  };
}

async function look(access: AccessClient): Promise<Access & { readonly isOn: boolean }> {
  return {
    isOn: await access.isOn(),
    users: await access.users(),
    needsPasswords: access.needsPasswords(),
  };
}

/** Agents without a certificate of their own would repair nothing. */
async function refuseNameless(reached: Reached): Promise<void> {
  const { answered, silent } = await askAgents(reached, (link) =>
    link.call('node.observe', { etcd: 'leave' }),
  );
  if (silent.length > 0) throw failureOf(silent);
  const nameless = answered.filter(
    ({ value }) => !value.certificates.some(({ name }) => name === 'etcd client'),
  );
  if (nameless.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `the agents of ${nameless.map(({ nodeAddress }) => nodeAddress.name).join(', ')} have no client certificate of their own: they could repair nothing`,
    ...refusals.agentsNameless(),
  });
}

/** Throws Failure where the operator is not let in everywhere. */
async function refuseStrangers({ observe }: Maintenance): Promise<void> {
  const { members } = await observe();
  const against = members.filter(({ healthy }) => !healthy);
  if (against.length > 0)
    throw new Failure({
      exit: 'failed',
      what: 'the operator is not let in by every member; access control is off again',
      where: against.map(({ node, why }) => `${node}: ${why}`),
      ...refusals.clusterUnhealthy(),
    });
}

async function applicationsOf(state: StateDir): Promise<Application[]> {
  // Metrics are for everybody who has a certificate.
  return stillValid(await readIssued(state), new Date())
    .filter(({ program }) => program !== 'prometheus')
    .map(({ name, certificate }) => ({
      name,
      commonName: readCertificate(certificate).subject.CN || undefined,
    }));
}

function usersOf(user: string, applications: readonly Application[]): string[] {
  const own = user === 'root' ? ['operator', 'agents'] : [];
  return [
    ...own,
    ...applications.filter((each) => (each.commonName ?? each.name) === user).map(({ name }) => name),
  ];
}

function sentence({ application, user, lacks }: LockedOut): string {
  return lacks === 'user'
    ? `${application}: etcd has no user ${user}`
    : `${application}: the user ${user} has no role`;
}
