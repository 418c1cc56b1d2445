/**
 * Runs a local cluster using the production agent and bootstrap code. Each agent is a separate process. The cluster
 * needs only one directory and some free loopback ports.
 */
import { once } from 'node:events';
import { agentCommand, type LocalAgent, localAgent } from '@etcd-agent/agent';
import {
  acceptsConnections,
  linuxFiles,
  observeUntil,
  type ProcessIdentity,
  processIdentity,
  signalProcess,
  systemClock,
} from '@etcd-agent/platform';
import { silentContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import { createJoinToken } from '../../cluster/link/join-tokens.js';
import { readNodeRecord } from '../../cluster/link/node-records.js';
import { type Cluster, openCluster } from '../../cluster/record/open-cluster.js';
import { bootstrap } from '../../operations/setup/bootstrap/run.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import { makeProtectedDirectory } from '../../store/state/state-dir.js';
import { bindAddress } from '../../store/topology/addresses.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { initHandler } from '../commands/setup/init.js';
import { noPlaygroundAdvice } from './advice.js';
import { awaitRepairs } from './await-repairs.js';
import {
  type PlaygroundMarker,
  type PlaygroundPaths,
  playgroundPaths,
  readPlaygroundMarker,
  removePlayground,
  runningAgents,
  writePlaygroundMarker,
} from './layout.js';
import { freePorts } from './ports.js';

/**
 * Timeout for an agent to start listening. Startup normally takes about half a second, but can take much longer on a
 * busy machine.
 */
const agentStartMsMax = 30_000;
/** Timeout for one connection attempt to the agent's loopback port. */
const agentAcceptMsMax = 1_000;
const agentStopMsMax = 10_000;
/**
 * Timeout for a graceful etcd shutdown, used only when the data is being kept. Before exiting, the leader tries to
 * transfer leadership, which takes several seconds if the other members are also stopping.
 */
const etcdStopMsMax = 15_000;
const tokenMs = 10 * 60 * 1000;

export interface StartPlaygroundOptions {
  readonly dir: string;
  readonly nodes: number;
  readonly etcd: string;
  readonly progress: Progress;
}

/** Creates a playground or restarts a stopped one. Returns once the cluster is healthy. */
export async function startPlayground(options: StartPlaygroundOptions): Promise<Cluster> {
  const { progress, etcd } = options;
  requireAgent();
  const at = playgroundPaths(options.dir);
  let mark = await readPlaygroundMarker(at);
  if (mark === undefined) {
    await makeProtectedDirectory(at.dir);
    const nodes = Array.from({ length: options.nodes }, (_, index) => ({ name: `etcd${index}` }));
    mark = {
      apiVersion: 'etcd-agent/v1',
      kind: 'Playground',
      createdAt: new Date().toISOString(),
      etcd,
      nodes,
    };
  } else mark = { ...mark, etcd };
  await writePlaygroundMarker(at, mark);
  if (!(await linuxFiles.exists(at.topology))) {
    await linuxFiles.writeAtomic(
      at.topology,
      await topologyText(
        at,
        mark.nodes.map(({ name }) => name),
      ),
      { mode: 0o644 },
    );
  }
  if (!(await linuxFiles.exists(`${at.state}/cluster.yaml`)))
    await initHandler({ ...silentContext(at.state), progress }, { file: at.topology });
  const cluster = await openCluster(at.state);
  await progress.phase(`Start ${cluster.nodeAddresses.length} agents`, () => startAgents(at, mark, cluster));
  await awaitRepairs(cluster, progress);
  await bootstrap({ ...silentContext(at.state), progress }, { yes: true, reset: false, timeoutMs: 120_000 });
  return cluster;
}

/** Throws Failure if etcd-agent, which is a separate package, is not installed. Call this before creating any files. */
function requireAgent(): void {
  if (agentCommand() !== undefined) return;
  throw new Failure({
    exit: 'usage',
    what: 'the playground requires etcd-agent, which is not installed on this host',
    next: 'install the etcd-agent package; this does not enable or start any service',
  });
}

/**
 * Stops the agent and etcd on all nodes except those listed in `leave`. If `remove` is true, also deletes the
 * playground's files.
 */
export async function stopPlayground(
  dir: string,
  progress: Progress,
  options: { readonly remove: boolean; readonly leave?: ReadonlySet<string> },
): Promise<{ stopped: number }> {
  const at = playgroundPaths(dir);
  const mark = await readPlaygroundMarker(at);
  if (mark === undefined) {
    throw new Failure({
      exit: 'failed',
      what: `there is no playground in ${dir}`,
      ...noPlaygroundAdvice(),
    });
  }
  const agents = await runningAgents(mark);
  const nodes = mark.nodes.filter(({ name }) => options.leave?.has(name) !== true);
  await progress.phase('Stop agents and etcd', () =>
    Promise.all(
      nodes.map(async ({ name }) => {
        const agent = agents.get(name);
        if (agent !== undefined) await terminateProcess(agent);
        if (await linuxFiles.exists(at.agentConfig(name)))
          await localAgent(at.agentConfig(name)).stopEtcd(options.remove ? 0 : etcdStopMsMax);
      }),
    ),
  );
  if (options.remove) await removePlayground(at);
  else if (nodes.length === mark.nodes.length)
    await writePlaygroundMarker(at, { ...mark, nodes: nodes.map(({ name }) => ({ name })) });
  return { stopped: nodes.length };
}

async function startAgents(
  at: PlaygroundPaths,
  mark: PlaygroundMarker,
  { state, topology, nodeAddresses }: Cluster,
): Promise<void> {
  const running = await runningAgents(mark);
  const { certificate: agentCa } = await readAuthority(state, 'agent', new Date());
  await Promise.all(
    nodeAddresses.map(async (nodeAddress) => {
      const { name } = nodeAddress;
      await linuxFiles.makeDirectory(at.node(name), { mode: 0o700 });
      await linuxFiles.writeAtomic(at.agentConfig(name), agentConfig(at, nodeAddress, mark.etcd), {
        mode: 0o644,
      });
      if ((await readNodeRecord(state, name)) !== undefined) return;
      const { text } = await createJoinToken(state, topology.name, name, agentCa, tokenMs);
      await localAgent(at.agentConfig(name)).enrol(text);
    }),
  );
  // Record each agent in the marker file as soon as it starts, so that cleanup can find the process if startup is
  // interrupted.
  const agents: ProcessIdentity[] = [];
  for (const { name } of nodeAddresses) {
    const agent = running.get(name) ?? (await start(localAgent(at.agentConfig(name)), at.agentLog(name)));
    agents.push(agent);
    const nodes = nodeAddresses.map((nodeAddress, index) => {
      const known = agents[index] ?? running.get(nodeAddress.name);
      return known === undefined ? { name: nodeAddress.name } : { name: nodeAddress.name, agent: known };
    });
    await writePlaygroundMarker(at, { ...mark, nodes });
  }
  await Promise.all(
    nodeAddresses.map((nodeAddress, index) =>
      waitListening(nodeAddress, agents[index]!, at.agentLog(nodeAddress.name)),
    ),
  );
}

async function start(agent: LocalAgent, log: string): Promise<ProcessIdentity> {
  const child = agent.start(log);
  await once(child, 'spawn');
  // A detached agent outlives this command and must not keep the event loop alive.
  child.unref();
  const found = await processIdentity(child.pid!);
  if (found.kind === 'gone') throw agentExitedFailure(log);
  return found.identity;
}

async function waitListening(
  { address, agentPort }: NodeAddress,
  agent: ProcessIdentity,
  log: string,
): Promise<void> {
  const state = await observeUntil(
    async () => {
      if (await acceptsConnections(address, agentPort, agentAcceptMsMax)) return 'listens';
      return (await processIdentity(agent.pid)).kind === 'gone' ? 'ended' : 'starts';
    },
    (observed) => observed !== 'starts',
    { clock: systemClock, everyMs: 20, untilMs: systemClock.monotonicMs() + agentStartMsMax },
  );
  if (state !== 'listens') throw agentExitedFailure(log);
}

async function terminateProcess(agent: ProcessIdentity): Promise<void> {
  const deadline = systemClock.monotonicMs() + agentStopMsMax;
  if ((await signalProcess(agent, 'SIGTERM')) === 'gone') return;
  for (;;) {
    const found = await processIdentity(agent.pid);
    if (found.kind === 'gone' || found.identity.startTicks !== agent.startTicks) return;
    if (systemClock.monotonicMs() > deadline) await signalProcess(agent, 'SIGKILL');
    await systemClock.sleep(20);
  }
}

function agentExitedFailure(log: string): Failure {
  return new Failure({
    exit: 'failed',
    what: 'an agent did not start',
    where: [log],
    cause: 'see the agent log for details',
    next: `tail ${log}`,
  });
}

/**
 * Generates the playground's topology file. To keep local runs fast, the topology uses P-256 keys, etcd's default
 * timings and short self-healing delays. The daily repair limit is high because users are expected to break nodes
 * repeatedly.
 */
async function topologyText(at: PlaygroundPaths, names: readonly string[]): Promise<string> {
  const ports = await freePorts(names.length * 3);
  const nodes = names.map((name, index) => {
    const [agentPort, clientPort, peerPort] = ports.slice(index * 3, index * 3 + 3);
    const dataDir = `${at.node(name)}/data`;
    return `  - { name: ${name}, address: 127.0.0.1, agentPort: ${agentPort}, clientPort: ${clientPort}, peerPort: ${peerPort}, dataDir: ${dataDir} }`;
  });
  return [
    '# Generated by coordinator playground up.',
    'name: playground',
    'nodes:',
    ...nodes,
    'etcd: { heartbeatInterval: 100, electionTimeout: 1000 }',
    'pki: { key: { algo: ecdsa, size: 256 } }',
    'healing: { watch: 1s, hang: 5s, hangUptime: 5s, stopped: 10s, removed: 5s, orphan: 1m, hold: 1s, repairsPerDayMax: 100 }',
    '',
  ].join('\n');
}

function agentConfig(at: PlaygroundPaths, { name, address, agentPort }: NodeAddress, etcd: string): string {
  return [
    `listen: ${bindAddress(address)}:${agentPort}`,
    `stateDir: ${at.node(name)}/agent`,
    `runDir: ${at.node(name)}/run`,
    'serviceManager: process',
    `etcdBinary: ${etcd}`,
    `etcdConfigDir: ${at.node(name)}/etc`,
    'etcdUser: ""',
    '',
  ].join('\n');
}
