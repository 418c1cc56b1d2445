/** What an edited topology asks of the cluster as it is now, and what stands against it. Nothing is changed. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { refuseWhileUnderWay, wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { pendingRestarts, pendingText, waitForSettings } from '../../cluster/core/pending-restarts.js';
import { enrolledNodes } from '../../cluster/link/node-records.js';
import { refusePlaces } from '../../operations/apply/move-nodes.js';
import { refuseChanges } from '../../operations/apply/refuse-changes.js';
import { checkEtcdFile } from '../../operations/etcd-install/etcd-file.js';
import { clientNotes, clientsOf } from '../../operations/members/clients.js';
import { outageText } from '../../operations/rolling/restart-members.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { changeLine, type Difference, differences } from '../../store/topology/differences.js';
import { isInstall, needsRestart } from '../../store/topology/may-apply.js';
import { type Move, movesEtcd, movesOf } from '../../store/topology/moves.js';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { addedNodes, changesByName } from '../../store/topology/node-changes.js';
import type { Topology } from '../../store/topology/read.js';
import { restartText } from '../output/apply.js';

export interface Judged {
  readonly cluster: Cluster;
  readonly record: ClusterRecord | undefined;
  readonly changes: readonly Difference[];
  /** The file with etcd that new hosts are to get. */
  readonly named: Awaited<ReturnType<typeof checkEtcdFile>> | undefined;
  /** New nodes, and those that get another place before they have ever been enrolled. */
  readonly joining: readonly string[];
  /** Nodes that were never enrolled: nothing is asked of them. */
  readonly absent: readonly string[];
  /** Nodes that get another place, or other names. */
  readonly moves: readonly Move[];
  /** Members that would run without some of it until they are restarted. */
  readonly waiting: readonly string[];
  /** Where no change is the reason for it. */
  readonly reasons: readonly string[];
  /** Nodes that stay until others have joined. */
  readonly leaving: readonly string[];
}

/** Throws Failure where these changes are not for `apply`, or now is not the time. */
export async function judge(
  stateDir: string,
  topology: Topology,
  file: string,
  leaving: readonly string[],
  asksAgents: boolean,
): Promise<Judged> {
  const cluster = await openCluster(stateDir);
  const record = await readClusterRecord(cluster.state);
  refuseWhileUnderWay(record);
  const compare = record?.completedAt === undefined ? differences : changesByName;
  const changes = compare(cluster.topology, topology);
  refuseChanges(changes, record, { file, leaving });
  const { install } = topology.etcd;
  const named =
    install?.from === 'file' && changes.some(isInstall) ? await checkEtcdFile(file, install) : undefined;
  if (record?.completedAt === undefined)
    return {
      ...{ cluster, record, changes, named, leaving },
      ...{ joining: [], absent: [], moves: [], waiting: [], reasons: [] },
    };
  const enrolled = await enrolledNodes(
    cluster.state,
    cluster.nodeAddresses.map(({ name }) => name),
  );
  const all = movesOf(cluster.nodeAddresses, nodeAddressesOf(topology));
  refusePlaces(cluster.nodeAddresses, all);
  const absent = cluster.nodeAddresses.flatMap(({ name }) => (enrolled.has(name) ? [] : [name]));
  const moves = all.filter(({ after }) => !absent.includes(after.name));
  const joining = [
    ...addedNodes(changes),
    ...absent.filter((name) => all.some(({ after }) => after.name === name)),
  ];
  const moving = moves.filter(movesEtcd).map(({ after }) => after.name);
  if (addedNodes(changes).length > 0 && moving.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} adds nodes, and ${moving.join(', ')} still moves: members are not restarted while others join`,
      ...refusals.settingsFirst({ file }),
    });
  const waits = asksAgents ? await waitingFor(cluster, record, changes, moves) : { waiting: [], reasons: [] };
  return { cluster, record, changes, named, joining, absent, moves, ...waits, leaving };
}

async function waitingFor(
  cluster: Cluster,
  record: ClusterRecord,
  changes: readonly Difference[],
  moves: readonly Move[],
): Promise<Pick<Judged, 'waiting' | 'reasons'>> {
  const nodeAddresses = wantedNodes(cluster.nodeAddresses, record);
  const names = nodeAddresses.map(({ name }) => name);
  if (changes.some(needsRestart)) return { waiting: names, reasons: [] };
  const moving = moves.filter(movesEtcd).map(({ after }) => after.name);
  const pending = await withAgents(cluster, nodeAddresses, pendingRestarts);
  const unsettled = waitForSettings(pending);
  return {
    waiting: names.filter((name) => unsettled.includes(name) || moving.includes(name)),
    reasons: unsettled.map((name) => `${name} still runs without ${pendingText(pending.get(name)!)}`),
  };
}

/** Nodes that have a member, and that will have one. */
export function votersOf({ cluster, record }: Judged, { nodes }: Topology) {
  if (record === undefined) return { before: 0, after: 0 };
  const before = wantedNodes(cluster.nodeAddresses, record).map(({ name }) => name);
  const isNew = (name: string) => cluster.nodeAddresses.every((each) => each.name !== name);
  const after = nodes.filter(({ name }) => before.includes(name) || isNew(name));
  return { before: before.length, after: after.length };
}

/** Where members leave the places at which their clients know them. */
export async function notesForClients({ cluster, moves }: Judged, topology: Topology): Promise<string[]> {
  const leaving = moves.filter(({ before, after }) => before.clientURL !== after.clientURL);
  if (leaving.length === 0) return [];
  const clients = await withAgents(
    cluster,
    leaving.map(({ before }) => before),
    ({ links }) => clientsOf(links, cluster.nodeAddresses),
  );
  return clientNotes(clients, nodeAddressesOf(topology));
}

export function questionOf({ cluster, waiting, changes, reasons }: Judged): string {
  const { nodeAddresses, topology } = cluster;
  const lines = [...changes.map(changeLine), ...reasons].map((line) => `${line}\n`).join('');
  return `${lines}${outageText(nodeAddresses)}Change ${topology.name} and ${restartText(waiting)}?`;
}
