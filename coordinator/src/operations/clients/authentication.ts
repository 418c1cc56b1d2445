/** Reads and switches etcd's authentication. It is enabled only if no known application would lose access. */
import { type AccessClient, minorOf } from '@etcd-agent/etcd';
import { readCertificate } from '@etcd-agent/pki';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { askAgents, withAgents } from '../../cluster/core/ask-agents.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { runningVersions } from '../../cluster/core/plan/versions.js';
import { withAccess } from '../../cluster/core/with-access.js';
import { failureOf, type Reached } from '../../cluster/link/connect.js';
import { runLocked } from '../../store/audit/operation.js';
import { readIssued, stillValid } from '../../store/ca/issued.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { requireConsent } from '../certificates/consent.js';
import { clientsOf } from '../members/clients.js';
import { blockers } from '../rolling/plan/next-member.js';
import { type Access, type Application, type LockedOut, lockedOut } from './plan/access.js';

export async function readAuthentication(stateDir: string) {
  const maintenance = await openMaintenance(stateDir);
  const applications = await applicationsOf(maintenance.cluster.state);
  const { isOn, ...known } = await withAccess(maintenance, look);
  const { users } = known;
  const locked = lockedOut(applications, known);
  const rows = users.map(({ name, roles }) => ({ name, roles, usedBy: usersOf(name, applications) }));
  return { isOn, rows, locked };
}

/** Returns the addresses of the connected clients. */
export async function enableAuthentication(
  context: CommandContext,
  yes: boolean,
): Promise<readonly string[] | 'alreadyEnabled'> {
  const maintenance = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses } = maintenance;
  const { state, topology } = cluster;
  const { isOn, ...known } = await withAccess(maintenance, look);
  if (isOn) return 'alreadyEnabled';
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
      where: locked.map(lockedOutText),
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
  await requireConsent(context, `${others}Switch on the access control of ${topology.name}?`, yes);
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
  return hosts;
}

export async function disableAuthentication(context: CommandContext, yes: boolean): Promise<void> {
  const maintenance = await openMaintenance(context.stateDir);
  const { state, topology } = maintenance.cluster;
  await requireConsent(
    context,
    `Let every client with a certificate of ${topology.name} read and write all keys?`,
    yes,
  );
  await runLocked(state, { action: 'auth disable', resume: `${coordinator()} auth disable` }, () =>
    withAccess(maintenance, (access) => access.disable()),
  );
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

export function lockedOutText({ application, user, lacks }: LockedOut): string {
  return lacks === 'user'
    ? `${application}: etcd has no user ${user}`
    : `${application}: the user ${user} has no role`;
}
