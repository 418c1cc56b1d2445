/**
 * Manages the etcd user of the coordinator and the agents in clusters that set `etcd.clientCertificates`. The user
 * exists even while authentication is disabled, so that `etcdctl auth enable` cannot lock the agents out. Every
 * function is safe to repeat.
 */
import { randomBytes } from 'node:crypto';
import {
  clearAuthTokens,
  connectForeignEtcd,
  EtcdError,
  type ForeignEtcdClient,
  formatLogin,
  type Login,
} from '@etcd-agent/etcd';
import { grpcStream, openGrpcClient } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { generatePassword } from '../../store/ca/application-users.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { loginFile, readLogin } from '../../store/ca/etcd-login-file.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { TopologyFile } from '../../store/topology/schema/schema.js';
import { runOnAllAgents } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import { etcdFailure } from '../members/etcd-failure.js';
import { readClusterRecord } from '../record/open-cluster.js';

const callMsMax = 10_000;
/** The bootstrap ID at the time the login was generated. Data from before that bootstrap or restore lacks the user. */
const sinceFile = ['admin', 'etcd-login-since'] as const;

/** A connection with the root role. The endpoints are tried in order. */
export interface EtcdRootConnection {
  readonly endpoints: readonly string[];
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly login?: Login | undefined;
}

/**
 * Stores a login, sends it to the agents and creates its etcd user, unless the topology identifies clients by
 * certificate. `root` defaults to the coordinator's own credentials at the members of `links`.
 */
export async function ensureEtcdLogin(
  state: StateDir,
  { etcd }: Pick<TopologyFile, 'etcd'>,
  links: readonly NodeLink[],
  root?: EtcdRootConnection,
): Promise<void> {
  if (etcd.clientCertificates === undefined) return;
  await distributeEtcdLogin(state, { etcd }, links);
  const login = (await readLogin(state))!;
  await asRoot(root ?? (await ownAccess(state, links)), `cannot create the etcd user ${login.name}`, (etcd) =>
    etcd.addAdministrator(login),
  );
  clearAuthTokens();
}

/** The part of `ensureEtcdLogin` that does not need a running cluster. */
export async function distributeEtcdLogin(
  state: StateDir,
  { etcd }: Pick<TopologyFile, 'etcd'>,
  links: readonly NodeLink[],
): Promise<void> {
  if (etcd.clientCertificates === undefined) return;
  await fetchLogin(state, links);
  const stored = await readLogin(state);
  const login = formatLogin(stored ?? newLogin());
  if (stored === undefined) {
    await state.write((await readClusterRecord(state))?.bootstrapId ?? '', ...sinceFile);
    await state.write(login, ...loginFile);
  }
  await runOnAllAgents(links, (link) => link.call('login.set', { login }));
}

/** Copies the login from the agents if the state directory has none. */
async function fetchLogin(state: StateDir, links: readonly NodeLink[]): Promise<void> {
  if ((await readLogin(state)) !== undefined) return;
  const logins: string[] = [];
  await runOnAllAgents(links, async (link) => {
    const { login } = await link.call('login.get', {});
    if (login !== null) logins.push(login);
  });
  if (logins[0] !== undefined) await state.write(logins[0], ...loginFile);
}

/** Deletes the etcd user and every copy of its password. The coordinator's copy is last, so that a rerun finds it. */
export async function removeEtcdLogin(
  state: StateDir,
  links: readonly NodeLink[],
  root?: EtcdRootConnection,
): Promise<void> {
  const login = await readLogin(state);
  if (login === undefined) return;
  await asRoot(root ?? (await ownAccess(state, links)), `cannot delete the etcd user ${login.name}`, (etcd) =>
    etcd.deleteUser(login.name),
  );
  await runOnAllAgents(links, (link) => link.call('login.set', { login: null }));
  await state.remove(...sinceFile);
  await state.remove(...loginFile);
}

/** Whether the login was generated after the restore that gave the cluster this bootstrap ID. */
export async function isLoginNewerThan(state: StateDir, incarnationId: string): Promise<boolean> {
  return (await state.text(...sinceFile)) === incarnationId;
}

/** The name is random too, so that a user of this name in any database or snapshot has this password. */
function newLogin(): Login {
  const password = generatePassword();
  return { name: `etcd-agent-${randomBytes(4).toString('hex')}`, password: () => password };
}

async function ownAccess(state: StateDir, links: readonly NodeLink[]): Promise<EtcdRootConnection> {
  const { login, ...tls } = await readAdminCredentials(state);
  return { endpoints: links.map(({ nodeAddress }) => nodeAddress.clientURL), tls, login };
}

async function asRoot(
  { endpoints, tls, login }: EtcdRootConnection,
  what: string,
  act: (etcd: ForeignEtcdClient) => Promise<void>,
): Promise<void> {
  const errors: EtcdError[] = [];
  for (const endpoint of endpoints) {
    const etcd = connectForeignEtcd(
      { endpoint, login, deadlineMs: callMsMax },
      openGrpcClient({ endpoint, ...tls }),
      (call, signal) => grpcStream({ endpoint, ...tls, ...call }, signal),
    );
    try {
      return await act(etcd);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      errors.push(error);
    } finally {
      etcd.close();
    }
  }
  const error = errors.find(({ kind }) => kind === 'permissionDenied') ?? errors[0];
  throw etcdFailure(error ?? new EtcdError('unreachable', 'etcd', 'no member is reachable'), what, {
    next: `${coordinator()} status`,
  });
}
