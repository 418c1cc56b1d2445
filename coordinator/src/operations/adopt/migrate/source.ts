/** Reads the source of a migration. Every request is a read, so the source's keys, users and members never change. */

import {
  EtcdError,
  type ForeignEtcdClient,
  findPatroniClusters,
  type KeyMetadata,
  type KeyRange,
  LeasedKeyReader,
  type LeaseReader,
  type PatroniSearch,
  parseEtcdVersion,
  walkKeys,
} from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { unmanagedEtcdctlCommand } from '../../../base/advice/adoption/unmanaged-etcdctl.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { type PhaseReporter, throttleByPercent } from '../../../base/progress.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { downloadUnnamedSnapshot } from '../../backup/snapshots/save-snapshot.js';
import { httpGetForeignEndpoint, openForeignClient, readV2Store } from '../connect/client.js';
import type { ForeignConnection } from '../connect/connection.js';
import { describeSeparateServers, startTimeIn } from '../inspect/plan/separate-servers.js';
import { joinKeyspaces, type KeyReader, keyPairDifference, printableKey } from './compare-keys.js';
import type { MigrationSourceChanges, MigrationSourceFacts } from './plan/plan-migration.js';

/** Timeout for one request. Counting or listing keys scans etcd's whole index. */
export const sourceReadMsMax = 60_000;
const healthMsMax = 15_000;
const percentStep = 10;
const scanPageKeys = 2_000;
const allKeys: KeyRange = { from: Uint8Array.of(0), end: 'toLast' };

/** Checks every given endpoint. Throws Failure if one is unhealthy or belongs to the target or to another cluster. */
export async function observeMigrationSource(
  source: ForeignConnection,
  { nodeAddresses }: Cluster,
  record: ClusterRecord,
): Promise<MigrationSourceFacts> {
  const isTarget = (endpoint: string) =>
    new Failure({
      exit: 'refused',
      what: `${endpoint} is the target, not a source`,
      cause: `the endpoints belong to the target; note that ${coordinator()} env sets the ETCDCTL_* variables to the target`,
      next: 'name the old cluster with --endpoints, --cacert, --cert and --key',
    });
  const own = source.endpoints.find((endpoint) =>
    nodeAddresses.some(({ clientURL }) => clientURL === endpoint),
  );
  if (own !== undefined) throw isTarget(own);
  const onEach = <T>(read: (client: ForeignEtcdClient) => Promise<T>, deadlineMs: number) =>
    Promise.all(source.endpoints.map((endpoint) => withSource(source, read, endpoint, deadlineMs)));
  const members = await onEach(async (client) => {
    const status = await client.status();
    if ([record, ...record.previous].some(({ clusterId }) => clusterId === status.clusterId))
      throw isTarget(client.endpoint);
    return {
      ...status,
      endpoint: client.endpoint,
      revision: await revisionOf(client),
      alarms: await client.alarms(),
    };
  }, healthMsMax);
  if (new Set(members.map(({ clusterId }) => clusterId)).size > 1)
    throw new Failure({
      exit: 'refused',
      what: 'the endpoints belong to different clusters',
      where: members.map(({ endpoint, clusterId }) => `${endpoint}: cluster ${clusterId}`),
      ...refusalAdvice.sourcesDiffer(),
    });
  if (members.length > 1) await refuseSeparateServers(source);
  const { endpoint, clusterId, dbSizeBytes, alarms, version: text } = members[0]!;
  const version = parseEtcdVersion(text);
  if (version === undefined)
    throw new Failure({
      exit: 'refused',
      what: `${endpoint} reports an unknown etcd version: ${JSON.stringify(text)}`,
    });
  const revision = members.map((each) => each.revision).sort((a, b) => Number(BigInt(a) - BigInt(b)))[0]!;
  const counts = await onEach(
    async (client) => ({ endpoint: client.endpoint, keys: await countKeys(client, revision) }),
    sourceReadMsMax,
  );
  const v2 = await readV2Store(endpoint, source);
  return {
    endpoint,
    clusterId,
    version,
    revision,
    bytes: dbSizeBytes,
    alarms: [...new Set(alarms.map(({ type }) => type))],
    etcdctlVariables: source.etcdctlVariables,
    counts,
    v2Keys: v2.kind === 'served' ? v2.keys : v2.kind === 'disabled' ? 0 : 'unknown',
  };
}

/** A failed read is part of the result. */
export function searchSourcePatroni(source: ForeignConnection): Promise<PatroniSearch> {
  return withSource(source, async (client) => {
    const search = await findPatroniClusters(new LeasedKeyReader(client));
    if (search.problem === null) return search;
    const scanned = await findPatroniClusters(
      new LeasedKeyReader({ ...client, listLeases: () => scanLeasedKeys(client) }),
    );
    return scanned.problem === null ? scanned : search;
  });
}

/** etcd 3.2 cannot list its leases. Each page of keys stands for one lease, because the search needs no IDs. */
async function* scanLeasedKeys(client: ForeignEtcdClient): ReturnType<LeaseReader['listLeases']> {
  const pages = walkKeys<KeyMetadata>({
    range: allKeys,
    revision: '0',
    limit: () => scanPageKeys,
    call: (run) => run({ page: (range, limit) => client.range({ ...range, limit, keysOnly: true }) }),
  });
  for await (const { keys } of pages)
    yield { id: '', keys: keys.filter(({ lease }) => lease !== '0').map(({ key }) => key) };
}

/** Reports what has changed on the source since `revision`. */
export function changesSinceRevision(
  source: ForeignConnection,
  revision: string,
): Promise<MigrationSourceChanges> {
  return withSource(source, async (client) =>
    changesBetweenRevisions(client, revision, await revisionOf(client)),
  );
}

/** Downloads a snapshot to the state directory's disk. The caller closes the file. */
export function downloadSourceSnapshot(
  source: ForeignConnection,
  state: StateDir,
  report: PhaseReporter,
): ReturnType<typeof downloadUnnamedSnapshot> {
  return withSource(source, (client) =>
    downloadUnnamedSnapshot(client, {
      endpoint: client.endpoint,
      node: 'the source',
      directory: state.file(),
      onProgress: throttleByPercent(percentStep, (percent, total) =>
        report.note(`${percent}% of ${formatBytes(total)}`),
      ),
    }).catch((error: unknown) => {
      throw error instanceof Failure && error.cause instanceof EtcdError ? error.cause : error;
    }),
  );
}

async function refuseSeparateServers(source: ForeignConnection): Promise<void> {
  const { members } = await withSource(source, (client) => client.memberList());
  if (members.length > 1) return;
  const identify = (url: string) =>
    httpGetForeignEndpoint(`${url}/metrics`, source, healthMsMax).then(
      ({ body }) => ({ url, startTime: startTimeIn(body) }),
      () => ({ url }),
    );
  const what = describeSeparateServers(await Promise.all(source.endpoints.map(identify)), members.length);
  if (what === undefined) return;
  throw new Failure({
    exit: 'refused',
    what,
    cause: 'they were started with the same peer URL and do not replicate, and a migration copies only one',
    next: 'decide which server has the correct data, and list only that server in --endpoints',
  });
}

/** Runs `read` on a new connection, by default to the first endpoint. Converts an EtcdError to a Failure. */
async function withSource<T>(
  source: ForeignConnection,
  read: (client: ForeignEtcdClient) => Promise<T>,
  endpoint = source.endpoints[0]!,
  deadlineMs = sourceReadMsMax,
): Promise<T> {
  const client = openForeignClient(endpoint, source, deadlineMs);
  try {
    return await read(client);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    const { kind, message } = error;
    const isIdentity = kind === 'tls' || kind === 'permissionDenied';
    throw new Failure(
      {
        exit: isIdentity ? 'identity' : kind === 'unreachable' ? 'unreachable' : 'refused',
        what: 'cannot read the source',
        where: [message],
        ...(kind === 'permissionDenied'
          ? {
              cause:
                'a migration requires the root role; etcd 3.2 ignores the password if the client certificate has a common name',
              next: 'pass --user root with the correct password, or a client certificate whose common name is root',
            }
          : kind === 'tls'
            ? refusalAdvice.inspectTlsFails()
            : {
                next: `check the source: ${unmanagedEtcdctlCommand(source, 'endpoint health')}\nrepair it or correct the connection options, then ${rerunAdvice}`,
              }),
      },
      { cause: error },
    );
  } finally {
    client.close();
  }
}

/** Uses a linearizable read, which also proves that the member is part of a quorum. */
async function revisionOf(client: ForeignEtcdClient): Promise<string> {
  return (await client.range({ from: Uint8Array.of(0), end: Uint8Array.of(0, 0), countOnly: true })).revision;
}

async function countKeys(client: ForeignEtcdClient, revision: string): Promise<number> {
  return (await client.range({ ...allKeys, revision, countOnly: true })).count;
}

/**
 * Classifies the changes between two revisions. Reads no keys if the revisions are equal. Throws EtcdError.
 *
 * Leases expire after their owners stop, which also raises the revision.
 */
export async function changesBetweenRevisions(
  reader: KeyReader,
  from: string,
  to: string,
): Promise<MigrationSourceChanges> {
  const revisions = BigInt(to) - BigInt(from);
  if (revisions === 0n) return { kind: 'stopped', expiredKeys: 0 };
  const written = (evidence = '') =>
    ({ kind: 'writing', evidence: `the revision went from ${from} to ${to}${evidence}` }) as const;
  if (revisions < 0n) return written();
  const leases = new Set<string>();
  let expiredKeys = 0;
  try {
    for await (const pair of joinKeyspaces({ reader, revision: from }, { reader, revision: to })) {
      const difference = keyPairDifference(pair);
      if (difference === undefined) continue;
      if (difference !== 'missing' || pair.left!.lease === '0')
        return written(`, and the key ${printableKey(pair)} changed`);
      leases.add(pair.left!.lease);
      expiredKeys += 1;
    }
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'compacted') return written(' and was compacted');
    throw error;
  }
  // An expiring lease deletes all its keys in one revision. Any further revision is a write that left no key behind.
  return revisions > BigInt(leases.size) ? written() : { kind: 'stopped', expiredKeys };
}
