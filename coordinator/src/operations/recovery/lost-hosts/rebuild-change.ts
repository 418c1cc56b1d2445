/**
 * Implements `coordinator rebuild`: forgets the hosts of a lost cluster and keeps its CAs, so that new hosts can be
 * enrolled and restored. Only the state directory changes.
 */
import { existsSync } from 'node:fs';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import { lostClusterRecordFile, readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { revokeLedgerEntries } from '../../../store/ca/ledger/ledger.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { readStateFiles, writeStateFiles } from '../../../store/state/state-files.js';
import type { Change } from '../../runner/change.js';

export interface LostClusterObservation {
  readonly cluster: Cluster;
  /** Undefined if an earlier `rebuild` has already forgotten the hosts. */
  readonly record: ClusterRecord | undefined;
  readonly lost: ClusterRecord | undefined;
  /** The nodes whose agent or etcd responded. */
  readonly alive: readonly string[];
}

/** The files that describe the lost hosts or operations on them. */
const hostFiles = /^(nodes\/|tokens\/|bootstrap.*\.json$|before-adoption\.json$)/;
const copyPrefix = 'before-rebuild-';
const responseMsMax = 3_000;

/** The plan is the record of the lost cluster. The result is the path of the copy of the previous state. */
export function rebuildChange({
  stateDir,
  progress,
}: CommandContext): Change<LostClusterObservation, ClusterRecord, string> {
  return {
    action: 'rebuild',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'allowed',
    observe: (scope) =>
      progress.phase('Check that no host responds', async () => {
        const cluster = await openCluster(stateDir);
        const { state, nodeAddresses } = cluster;
        const [record, lost] = await Promise.all([readClusterRecord(state), readLostClusterRecord(state)]);
        if (record === undefined) return { cluster, record, lost, alive: [] };
        const alive = await respondingNodes(cluster, await scope.agents(cluster, nodeAddresses, true));
        return { cluster, record, lost, alive };
      }),
    plan: requireLostClusterRecord,
    outline: ({ clusterId }, { cluster, record }) => ({
      before: { clusterId },
      steps: record === undefined ? [] : describeForgetHostsSteps(cluster),
      confirmation: {
        question: `Continue only if every host of ${cluster.topology.name} is permanently lost or shut down.`,
        name: cluster.topology.name,
      },
    }),
    async execute(lost, { cluster: { state }, record }, { id, step }) {
      const copy = state.file(`${copyPrefix}${id.slice(0, 8)}`);
      await step('copy the state directory', () => copyState(state, copy));
      await step('forget the hosts', () => forgetHosts(state, lost, record?.readdressing?.topology));
      return copy;
    },
  };
}

export function describeForgetHostsSteps({ nodeAddresses }: Cluster): string[] {
  return [
    'keep a copy of the state directory',
    `forget the hosts of ${nodeAddresses.map(({ name }) => name).join(', ')} and revoke their certificates; keep the CAs and the applications' certificates`,
  ];
}

/** Returns the nodes whose agent or etcd responds. */
export async function respondingNodes(
  { state, nodeAddresses }: Cluster,
  { links }: AgentConnections,
): Promise<string[]> {
  const { endpoints } = await probeCluster(nodeAddresses, await readAdminCredentials(state), responseMsMax);
  const agents = links.map(({ nodeAddress }) => nodeAddress.name);
  const members = endpoints.filter(({ status }) => status !== undefined).map(({ name }) => name);
  return [...new Set([...agents, ...members])];
}

/** Opens the copy of the state that still describes the hosts of `lost`. Returns undefined if it was deleted. */
export async function openLostClusterState(
  stateDir: string,
  lost: ClusterRecord,
): Promise<Cluster | undefined> {
  const state = await StateDir.open(stateDir);
  for (const name of await state.names()) {
    if (!name.startsWith(copyPrefix) || !existsSync(state.file(name, 'cluster.yaml'))) continue;
    const copy = await openCluster(state.file(name));
    if ((await readClusterRecord(copy.state))?.bootstrapId === lost.bootstrapId) return copy;
  }
  return undefined;
}

/** Returns the record of the lost cluster. Throws Failure if a host responds or there never was a cluster. */
export function requireLostClusterRecord({
  cluster,
  record,
  lost,
  alive,
}: LostClusterObservation): ClusterRecord {
  if (alive.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${alive.join(', ')} still ${alive.length === 1 ? 'responds' : 'respond'}`,
      ...(lost === undefined
        ? {
            cause: 'a rebuild discards the hosts, which may have newer data than any snapshot',
            next: `${coordinator()} status\n${coordinator()} recover --dry-run   # if the cluster has no quorum`,
          }
        : refusalAdvice.restoreRebuilt({ hasLog: cluster.topology.snapshots?.continuous })),
    });
  if (lost !== undefined) return lost;
  if (record?.completedAt !== undefined) return record;
  throw new Failure({
    exit: 'refused',
    what: `cluster ${cluster.topology.name} was never bootstrapped`,
    next: `${coordinator()} bootstrap`,
  });
}

async function copyState(state: StateDir, path: string): Promise<void> {
  const { state: copy, lock } = await StateDir.create(path, 'coordinator rebuild');
  await writeStateFiles(copy, await readStateFiles(state)).finally(lock.release);
}

/** `topology` is the text from an unfinished address change, which takes precedence over cluster.yaml. */
export async function forgetHosts(
  state: StateDir,
  lost: ClusterRecord,
  topology: string | undefined,
): Promise<void> {
  const draft = state.draft();
  for (const path of Object.keys(await readStateFiles(state)))
    if (hostFiles.test(path)) await draft.remove(path);
  await draft.writeJson(lost, lostClusterRecordFile);
  if (topology !== undefined) await draft.write(topology, 'cluster.yaml');
  await revokeLedgerEntries(draft, ({ node }) => node !== null);
  await draft.commit();
}

/** Returns the files on the coordinator host that the topology needs, but that no state backup contains. */
export function missingCoordinatorFiles({
  topology: { snapshots, pki, webhook },
}: Cluster): { key: string; path: string }[] {
  const paths = {
    'snapshots.s3.credentialsFile': snapshots?.s3?.credentialsFile,
    'snapshots.s3.stateCredentialsFile': snapshots?.s3?.stateCredentialsFile,
    'snapshots.s3.caFile': snapshots?.s3?.caFile,
    'webhook.urlFile': webhook?.urlFile,
    'webhook.authorizationFile': webhook?.authorizationFile,
    'webhook.proxyAuthFile': webhook?.proxyAuthFile,
    'webhook.caFile': webhook?.caFile,
    'pki.etcdCa.signer': pki.etcdCa?.signer?.[0],
    'pki.peerCa.signer': pki.peerCa?.signer?.[0],
  };
  return Object.entries(paths).flatMap(([key, path]) =>
    path?.startsWith('/') === true && !existsSync(path) ? [{ key, path }] : [],
  );
}
