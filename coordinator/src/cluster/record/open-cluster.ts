import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { type LinkCredentials, readLinkCredentials } from '../../store/ca/authority.js';
import { type ClusterRecord, clusterRecordSchema } from '../../store/state/records.js';
import { StateDir } from '../../store/state/state-dir.js';
import { type NodeAddress, nodeAddressesOf } from '../../store/topology/node-addresses.js';
import type { ParsedTopology } from '../../store/topology/read.js';
import { parseTopology, type Topology } from '../../store/topology/read.js';
import type { connectToNodes } from '../link/connect.js';
import type { MemberClientFactory } from '../members/probe-members.js';

export interface Cluster {
  readonly state: StateDir;
  readonly topology: Topology;
  readonly nodeAddresses: readonly NodeAddress[];
  /** Set by commands that observe the cluster repeatedly. */
  readonly session?: ClusterSession;
}

/** Keeps connections and expensive results between observations. Closing a shared connection has no effect. */
export interface ClusterSession {
  /** Never enrols a node, and accepts expired agent certificates. */
  readonly connectToNodes: typeof connectToNodes;
  readonly connectMember: MemberClientFactory;
  /** Returns the result of `read`, or a recent result with the same key. */
  recent<T>(key: string, read: () => Promise<T>): Promise<T>;
}

/** Reads the topology from the state directory. Throws Failure if the topology is missing or invalid. */
export async function openCluster(path: string): Promise<Cluster> {
  return readCluster(await StateDir.open(path));
}

export async function readCluster(state: StateDir): Promise<Cluster> {
  const record = await readClusterRecord(state);
  const text = record?.readdressing?.topology ?? (await state.text('cluster.yaml'))!;
  const topology = await parseStoredTopology(state, text);
  const moving = record?.moving ?? [];
  const nodeAddresses = nodeAddressesOf(topology).map((nodeAddress) => {
    const previous = moving.find(({ node }) => node === nodeAddress.name);
    return previous === undefined ? nodeAddress : { ...nodeAddress, formerClientURL: previous.clientURL };
  });
  return { state, topology, nodeAddresses };
}

/** Parses the stored topology. If it references other files, the copies in the state directory are used. */
export async function parseStoredTopology(state: StateDir, text: string): Promise<Topology> {
  return (await parseWithStoredFiles(state, text)).topology;
}

/** Parses a topology whose cfssl files and CA certificates are the state directory's copies. */
export async function parseWithStoredFiles(state: StateDir, text: string): Promise<ParsedTopology> {
  const named = new Map<string, string>();
  for (const name of await state.names('cfssl')) named.set(name, (await state.text('cfssl', name)) ?? '');
  return parseTopology(text, state.file('cluster.yaml'), (name) => {
    const found = named.get(storedCfsslFileName(name));
    if (found !== undefined) return found;
    throw new Failure({
      exit: 'failed',
      what: `the copy of ${name} is missing from ${state.file('cfssl')}`,
      ...refusalAdvice.stateFileUnusable(),
    });
  });
}

/** Converts the path of a cfssl file to a safe file name, to prevent path traversal. */
export function storedCfsslFileName(name: string): string {
  return name.replace(/[^A-Za-z0-9._-]/g, '_').replace(/^\.+/, '_');
}

/**
 * Looks up a node by name. If there is no such node, throws a Failure that suggests rerunning `command` with a valid
 * name.
 */
export function nodeAddressOf({ nodeAddresses }: Cluster, name: string, command: string): NodeAddress {
  const nodeAddress = nodeAddresses.find((each) => each.name === name);
  if (nodeAddress !== undefined) return nodeAddress;
  throw new Failure({
    exit: 'usage',
    what: `there is no node ${name} in this cluster`,
    ...refusalAdvice.noSuchNode({ subcommand: command, nodes: nodeAddresses.map((each) => each.name) }),
  });
}

export function clusterLinkCredentials({ state }: Cluster): Promise<LinkCredentials> {
  return readLinkCredentials(state, new Date());
}

export function readClusterRecord(state: StateDir): Promise<ClusterRecord | undefined> {
  return state.json(clusterRecordSchema, 'bootstrap.json');
}
