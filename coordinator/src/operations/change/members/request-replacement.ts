/**
 * Asks a node's agent to replace its member. If the operator previously removed the node, also allows the node to
 * rejoin.
 */
import { isOlderMinor, parseEtcdVersion, skipsMinor } from '@etcd-agent/etcd';
import type { AgentMethods, HealStatus, NodeObservation, ResultOf, Slowness } from '@etcd-agent/protocol';
import { sameCommand } from '../../../base/advice/coordinator.js';
import { runAgainToResume } from '../../../base/advice/retry.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { onAgent, withAgents } from '../../../cluster/agents/ask-agents.js';
import { askLatencies } from '../../../cluster/agents/ask-latencies.js';
import { requireBootstrappedRecord } from '../../../cluster/record/finished-record.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { publish, refuseOlderState } from '../../../cluster/specs/publish-specs.js';
import { operatorName } from '../../../store/audit/operator.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { Change, Steps } from '../../runner/change.js';

export type ReplacementAnswer = ResultOf<AgentMethods, 'member.replace'>;

interface Observed {
  readonly isWanted: boolean;
  readonly slow: Slowness | null;
  /** The agent's response to a dry run. */
  readonly preview: ReplacementAnswer;
  readonly status: () => Promise<HealStatus>;
  readonly request: () => Promise<ReplacementAnswer>;
}

interface Requested {
  /** The agent's response, or `begun` if the agent had already started the repair automatically. */
  readonly answer: ReplacementAnswer | 'begun';
  readonly before: HealStatus;
}

/** Timeout for the request. The agent may wait several seconds for its safety checks to pass. */
const requestMsMax = 60_000;
const wantedStep = 'allow the removed node to rejoin';

/**
 * Builds the operation that replaces a member. The operation's plan is the list of failed safety checks. The operation
 * only starts the replacement; call `followRepair` to wait for completion.
 */
export function replaceChange(
  { stateDir }: CommandContext,
  node: string,
): Change<Observed, readonly string[], Requested> {
  return {
    action: 'member replace',
    interruptsMembers: true,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    urgent: true,
    observe: () => observeNode(stateDir, node),
    // Ignore the safety checks for a removed node, because they always fail until the node is allowed to rejoin.
    plan: ({ isWanted, preview }) =>
      isWanted ? preview.guards.filter(({ ok }) => !ok).map(({ guard }) => guard) : [],
    outline: (failing, { isWanted, preview }) =>
      failing.length > 0
        ? { nodes: [node], steps: [], refusal: `safety checks failed: ${failing.join(', ')}` }
        : {
            nodes: [node],
            steps: [...(isWanted ? [] : [wantedStep]), ...preview.steps],
            confirmation: { question: `Replace the member on ${node}?` },
          },
    async execute(_, observed, operation) {
      const before = await observed.status();
      if (!observed.isWanted) await markWanted(stateDir, node, operation);
      return { before, answer: await operation.step('request the repair', () => requestRepair(observed)) };
    },
    audit: ({ answer }) =>
      answer === 'begun'
        ? { after: { begun: 'by itself' } }
        : { outcome: answer.accepted ? 'ok' : 'refused', after: answer },
  };
}

async function observeNode(stateDir: string, node: string): Promise<Observed> {
  const cluster = await openCluster(stateDir);
  const nodeAddress = nodeAddressOf(cluster, node, 'member replace');
  const { unwanted } = await requireBootstrappedRecord(cluster);
  refuseIncompatibleEtcd(node, await onAgent(cluster, nodeAddress, (link) => link.call('node.observe', {})));
  const replace = (dryRun: boolean) =>
    onAgent(cluster, nodeAddress, (link) =>
      link.call('member.replace', { dryRun, by: operatorName() }, requestMsMax),
    );
  return {
    isWanted: !unwanted.includes(node),
    slow: (await askLatencies(cluster, [nodeAddress]))[0]?.latency.slow ?? null,
    preview: await replace(true),
    // Each call reconnects, because the agent may restart during the repair.
    status: () => onAgent(cluster, nodeAddress, (link) => link.call('heal.status', {})),
    request: () => replace(false),
  };
}

/**
 * Throws Failure if the installed etcd version may prevent the member from rejoining the cluster. This can happen if
 * the package manager has replaced the binary since etcd last started.
 */
function refuseIncompatibleEtcd(node: string, { etcd, pendingRestart }: NodeObservation): void {
  if (etcd.kind !== 'answering' || !etcd.healthy) return;
  const running = parseEtcdVersion(etcd.version);
  const installed = parseEtcdVersion(pendingRestart?.etcd ?? '');
  if (running && installed && (isOlderMinor(installed, running) || skipsMinor(running, installed)))
    throw new Failure({
      exit: 'refused',
      what: `${node} runs etcd ${running.text}, and the installed etcd ${installed.text} may be unable to rejoin`,
      next: `reinstall etcd ${running.text} on ${node}, then: ${sameCommand()}`,
    });
}

/**
 * Allows a removed node to rejoin. This is the only step of a replacement that writes to the state directory, so the
 * lock is taken here.
 */
async function markWanted(stateDir: string, node: string, operation: Steps): Promise<void> {
  const state = await StateDir.open(stateDir);
  await state.whileLocked('coordinator member replace', async () => {
    const cluster = await openCluster(stateDir);
    const record = await requireBootstrappedRecord(cluster);
    const unwanted = record.unwanted.filter((name) => name !== node);
    await withAgents(cluster, cluster.nodeAddresses, async (reached) => {
      refuseOlderState(record, reached);
      const { updated } = await operation.step(wantedStep, () =>
        publish(cluster, { ...record, unwanted }, reached),
      );
      if (!updated.includes(node)) throw notUpdated(node);
    });
  });
}

async function requestRepair({ request, status }: Observed): Promise<Requested['answer']> {
  try {
    return await request();
  } catch (error) {
    const now = await status().catch(() => undefined);
    if (now !== undefined && now.repair !== null) return 'begun';
    throw error;
  }
}

function notUpdated(node: string): Failure {
  return new Failure({
    exit: 'unreachable',
    what: `cannot notify ${node} that it may rejoin the cluster`,
    next: runAgainToResume,
  });
}
