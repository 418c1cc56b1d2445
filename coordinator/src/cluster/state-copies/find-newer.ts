/** Finds out quickly whether a reachable agent has changes that the state directory lacks. */
import { FileError, fallBackTo } from '@etcd-agent/platform';
import { newerCopyAdvice } from '../../base/advice/state-copies.js';
import { debugLog } from '../../base/debug-log.js';
import { Failure } from '../../base/failure.js';
import { system } from '../../base/system.js';
import { type ComparedCopy, planPush } from '../../store/state/plan/plan-sync.js';
import { backupKeyFile } from '../../store/state/state-digest.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { readDigestedFiles } from '../../store/state/state-files.js';
import { connectToAgents, queryAgents } from '../agents/query-agents.js';
import type { AgentConnections } from '../link/connect.js';
import { OutdatedCaFailure } from '../link/missed-rotation.js';
import { type Cluster, readCluster } from '../record/open-cluster.js';
import { agentCopyStatus } from './copy-status.js';
import { absentNodes, readAgentCopy } from './read-copy.js';

/** Once an agent has answered, a dead host may delay the command by this much. A merge repairs a missed change. */
const graceMs = 2_000;
/** Commands must stay usable without the network. */
const connectMsMax = 5_000;

let wasCompared = false;
let wasOutdated = false;

/** Whether this command has already told the operator about any newer copy. */
export function hasComparedCopies(): boolean {
  return wasCompared;
}

/** Whether the last `findOutdatedState` of this command found something. */
export function wasFoundOutdated(): boolean {
  return wasOutdated;
}

export function noteOutdatedState(): void {
  wasOutdated = true;
}

export function noteComparedCopies(): void {
  wasCompared = true;
}

/** Returns the refusal of a change. An unreachable agent or a damaged state is left for the command to report. */
export async function findOutdatedState(state: StateDir): Promise<Failure | undefined> {
  noteComparedCopies();
  const find = async () => {
    if ((await state.text(backupKeyFile)) === undefined) return undefined;
    const { newer, outdatedCa } = await findNewerCopies(await readCluster(state));
    return newer.length > 0 ? new Failure({ exit: 'refused', ...newerCopyAdvice(newer) }) : outdatedCa;
  };
  const outdated = await find().catch(
    fallBackTo(undefined, debugLog, 'cannot compare the state', Failure, FileError),
  );
  wasOutdated = outdated !== undefined;
  return outdated;
}

export async function findNewerCopies(
  cluster: Cluster,
): Promise<{ newer: readonly ComparedCopy[]; outdatedCa: Failure | undefined }> {
  const status = await agentCopyStatus(cluster);
  if (status === 'off' || status === 'suspended') return { newer: [], outdatedCa: undefined };
  const { links, failures } = await connectPromptly(cluster);
  try {
    const responses = await queryAgents({ links, failures }, (link) => readAgentCopy(link, cluster.state));
    const found = responses.responded.map(({ value }) => value);
    const outdatedCa = failures.find(({ failure }) => failure instanceof OutdatedCaFailure)?.failure;
    return {
      newer: planPush(await readDigestedFiles(cluster.state), found).newer,
      outdatedCa: links.length === 0 ? outdatedCa : undefined,
    };
  } finally {
    for (const link of links) link.close();
  }
}

async function connectPromptly(cluster: Cluster): Promise<AgentConnections> {
  const absent = await absentNodes(cluster);
  const attempts = cluster.nodeAddresses
    .filter(({ name }) => !absent.includes(name))
    .map((node) => connectToAgents(cluster, [node], true, 'once'));
  const timer = new AbortController();
  const deadline = new Promise<undefined>((resolve) => {
    const expireAfter = (ms: number) => system.clock.sleep(ms, timer.signal).then(() => resolve(undefined));
    // The timers reject once they are no longer needed, and the race below reports a failed attempt.
    expireAfter(connectMsMax).catch(() => {});
    for (const attempt of attempts)
      attempt.then(({ links }) => (links.length > 0 ? expireAfter(graceMs) : undefined)).catch(() => {});
  });
  const settled = await Promise.all(attempts.map((attempt) => Promise.race([attempt, deadline]))).finally(
    () => timer.abort(),
  );
  for (const late of attempts.filter((_, at) => settled[at] === undefined))
    late.then(({ links }) => links[0]?.close()).catch(() => {});
  return {
    links: settled.flatMap((each) => each?.links ?? []),
    failures: settled.flatMap((each) => each?.failures ?? []),
  };
}
