/**
 * Reads the users of the cluster and of a snapshot, and prepares the edit that combines them. etcd's API does not return
 * password hashes, so the cluster's users come from a snapshot of a member.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  type AuthTables,
  authSettingsOf,
  authTablesDiffer,
  hasFounded,
  readAuthTables,
} from '@etcd-agent/etcd';
import { FileError, grpcStream } from '@etcd-agent/platform';
import { Failure } from '../../../../base/failure.js';
import { type Progress, throttleByPercent } from '../../../../base/progress.js';
import { readAuthRecord } from '../../../../cluster/auth/auth-drift.js';
import { readAuthState, tryWithAuthClient } from '../../../../cluster/auth/auth-state.js';
import { etcdNetwork } from '../../../../cluster/members/etcd-network.js';
import { observeMembers } from '../../../../cluster/members/observe-members.js';
import { desiredNodes } from '../../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { pickHealthyMember } from '../../../../cluster/record/open-maintenance.js';
import { readAdminCredentials } from '../../../../store/ca/authority.js';
import { readLogin } from '../../../../store/ca/etcd-login-file.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { downloadUnnamedSnapshot } from '../../../backup/snapshots/save-snapshot.js';
import { isSnapshotFromCluster, readSnapshot } from '../../../backup/snapshots/snapshot-file.js';
import { readClientApplications } from '../../../security/clients/application-users.js';
import {
  type AuthFacts,
  type AuthReview,
  chooseUserSource,
  combineAuthTables,
  expectedAuth,
  findClashes,
  locksOutAgents,
  type UserSource,
} from '../plan/authentication.js';
import type { OpenSnapshot } from './open-snapshot.js';

const callMsMax = 10_000;
const percentStep = 10;

export interface AuthRequest {
  readonly record: ClusterRecord;
  readonly facts: AuthFacts;
  readonly restoreUsers: boolean;
  /** Disables authentication if the agents would otherwise be locked out. */
  readonly force?: boolean;
  /** Set for an undo. The data is then the cluster's own, and authentication is not kept if the restore enabled it. */
  readonly undo?: { readonly wasAuthEnabled: boolean | undefined };
}

export interface AuthEdit {
  readonly review: AuthReview;
  /** Undefined if the snapshot already has the right users. */
  readonly tables?: AuthTables | undefined;
}

export async function observeAuth(cluster: Cluster, record: ClusterRecord): Promise<AuthFacts> {
  const { state, topology } = cluster;
  const { clientCertificates } = topology.etcd;
  const live = await tryWithAuthClient(cluster, record, async (access) => {
    const settings = await readAuthState(access);
    return { ...settings, revision: settings.users.length === 0 ? undefined : await access.revision() };
  });
  return {
    live,
    stored: await readAuthRecord(state),
    login: clientCertificates === undefined ? undefined : (await readLogin(state))?.name,
    applications: await readClientApplications(cluster),
  };
}

/** Before etcd 3.5, nothing reveals a new password or permission. */
export function isAuthUnchanged(earlier: AuthFacts, now: AuthFacts): boolean {
  const isOpaque = now.live?.enabled === true && now.live.revision === undefined;
  return !isOpaque && isDeepStrictEqual(earlier, now);
}

/** Never fails for lack of a member or of disk space, but reports the problem. */
export async function reviewAuth(
  cluster: Cluster,
  progress: Progress,
  snapshot: OpenSnapshot,
  request: AuthRequest,
): Promise<AuthEdit> {
  const { facts, restoreUsers, undo } = request;
  const isOwn = undo !== undefined || (await isSnapshotFromCluster(snapshot.backend, cluster));
  const source = chooseUserSource(facts, { isOwn, restoreUsers });
  const edit = (from: UserSource) => prepareEdit(cluster, progress, snapshot, request, from);
  const intended = await edit(source).catch(describeProblem);
  if (typeof intended !== 'string') return intended;
  // Authentication can stay enabled even if the cluster's users are unreadable.
  const fallback = source === 'fallback' ? intended : await edit('fallback').catch(describeProblem);
  const { review, tables } = typeof fallback === 'string' ? unedited(snapshot, facts, 'fallback') : fallback;
  return { review: { ...review, problem: intended }, tables };
}

async function prepareEdit(
  cluster: Cluster,
  progress: Progress,
  snapshot: OpenSnapshot,
  request: AuthRequest,
  source: UserSource,
): Promise<AuthEdit> {
  const { record, facts, undo } = request;
  const { login, applications } = facts;
  const wasEnabled = facts.live?.enabled === true || expectedAuth(facts)?.enabled === true;
  const staysEnabled = source === 'requested' ? (undo?.wasAuthEnabled ?? wasEnabled) : wasEnabled;
  const needsCurrent = needsCurrentUsers(snapshot, request, source);
  if (!needsCurrent && request.force && locksOutAgents(snapshot.auth, login))
    return withoutAuthentication(snapshot, facts);
  if (!needsCurrent && (snapshot.auth.enabled || !staysEnabled || source === 'current'))
    return unedited(snapshot, facts, source);
  const current = needsCurrent ? await readCurrentTables(cluster, progress, record) : undefined;
  const restored = await readSnapshot(await snapshot.localPath(), readAuthTables);
  const tables = combineAuthTables({ source, restored, current, staysEnabled, login });
  const isEdited = authTablesDiffer(restored, tables);
  const clashes =
    source === 'both' && current !== undefined ? findClashes(applications, current, tables) : [];
  return {
    review: { source, before: expectedAuth(facts), after: authSettingsOf(tables), isEdited, clashes },
    tables: isEdited ? tables : undefined,
  };
}

/** Avoids the download if it cannot change the result. */
function needsCurrentUsers(
  { auth, backend: { lineage } }: OpenSnapshot,
  { record, facts: { live, login }, undo }: AuthRequest,
  source: UserSource,
): boolean {
  if (live === undefined || source === 'fallback') return false;
  if (source === 'requested')
    return (
      login !== undefined && !auth.users.some(({ name, roles }) => name === login && roles.includes('root'))
    );
  if (source === 'both') return live.users.length > 0;
  if (!isDeepStrictEqual({ enabled: live.enabled, users: live.users }, auth)) return true;
  if (live.users.length === 0) return false;
  // Another restore may have reused the revision. The one that an undo reverts has continued it.
  const isSameHistory =
    undo !== undefined || hasFounded(lineage?.memberIds ?? [], [record.clusterId]) === true;
  return !isSameHistory || lineage === undefined || lineage.authRevision !== live.revision;
}

/** The restore then adds the agents' user, and `status` reports that authentication is disabled. */
async function withoutAuthentication(snapshot: OpenSnapshot, facts: AuthFacts): Promise<AuthEdit> {
  const tables = { ...(await readSnapshot(await snapshot.localPath(), readAuthTables)), enabled: false };
  const before = expectedAuth(facts) ?? { enabled: true };
  const after = authSettingsOf(tables);
  return { review: { source: 'fallback', before, after, isEdited: true, clashes: [] }, tables };
}

function unedited({ auth }: OpenSnapshot, facts: AuthFacts, source: UserSource): AuthEdit {
  return { review: { source, before: expectedAuth(facts), after: auth, isEdited: false, clashes: [] } };
}

function readCurrentTables(
  { state, nodeAddresses }: Cluster,
  progress: Progress,
  record: ClusterRecord,
): Promise<AuthTables> {
  return progress.phase('Read the current users from a member', async ({ note }) => {
    const credentials = await readAdminCredentials(state);
    // A healthy member has just served a linearizable read, so it has every acknowledged change.
    const { node, endpoint } = pickHealthyMember(
      await observeMembers(desiredNodes(nodeAddresses, record), credentials, Infinity),
    );
    const client = await etcdNetwork.connectSnapshots(
      { endpoint, ...credentials, deadlineMs: callMsMax },
      grpcStream,
    );
    const file = await downloadUnnamedSnapshot(client, {
      endpoint,
      node,
      directory: state.file(),
      onProgress: throttleByPercent(percentStep, (percent) => note(`${percent}%`)),
    }).finally(() => client.close());
    return readSnapshot(file.path, readAuthTables).finally(() => file.close());
  });
}

function describeProblem(error: unknown): string {
  if (error instanceof FileError) return error.message;
  if (error instanceof Failure && error.parts.exit !== 'interrupted') return error.parts.what;
  throw error;
}
