/** Turns the agents' connections and healing reports into findings of `check`. This module has no side effects. */
import { type HealStatus, nodesWithRepeatedOutages } from '@etcd-agent/protocol';
import { type Advice, adviceForSituation, adviceStepTexts } from '../../../base/advice/advice.js';
import { diagnoseTimeout } from '../../../cluster/agents/diagnose-timeout.js';
import { adviceForNode } from '../../../cluster/agents/node-advice.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { type PreflightFinding, preflightFinding } from '../../../cluster/preflight/findings.js';
import type { UnfinishedOperation } from '../../../cluster/record/unfinished-restore.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

interface HealingContext {
  readonly nodeAddresses: readonly NodeAddress[];
  readonly operation?: UnfinishedOperation | undefined;
  readonly servingNodes?: readonly string[] | undefined;
}

export function agentFindings(
  { links, failures }: Pick<AgentConnections, 'links' | 'failures'>,
  statuses: readonly HealStatus[],
): PreflightFinding[] {
  const views = statuses.map(({ view }) => view);
  return [
    ...failures.map((failed): PreflightFinding => {
      const { what, next } = diagnoseTimeout(failed, views) ?? failed.failure.parts;
      return {
        node: failed.nodeAddress.name,
        check: 'agent',
        result: 'fail',
        message: what,
        ...(next === undefined ? {} : { next }),
      };
    }),
    ...links.map(({ nodeAddress, hello }) =>
      preflightFinding(nodeAddress, 'agent', 'ok', `etcd-agent ${hello.version}`),
    ),
  ];
}

/** Reports the conditions that block an agent's automatic repairs on a bootstrapped cluster. */
export function healingFindings(
  status: HealStatus,
  context: HealingContext,
  tlsRemedy?: readonly string[],
): PreflightFinding[] {
  const { node } = status;
  const dataDir = context.nodeAddresses.find(({ name }) => name === node)?.dataDir;
  return adviceForNode({ ...context, node, dataDir }, status, tlsRemedy)
    .filter(({ situation }) => situation !== 'repeatedOutages')
    .map((advice) => adviceFinding(node, advice));
}

/** Agents report the outages of other nodes, so each finding belongs to the affected node. */
export function outageFindings(statuses: readonly HealStatus[]): PreflightFinding[] {
  const nodes = new Set(nodesWithRepeatedOutages(statuses.flatMap(({ waiting }) => waiting)));
  return [...nodes].map((node) => adviceFinding(node, adviceForSituation('repeatedOutages', { node })));
}

function adviceFinding(node: string, advice: Advice): PreflightFinding {
  const next = adviceStepTexts(advice, 'check').join('\n');
  return {
    node,
    check: ['access', 'accessDenied'].includes(advice.situation) ? 'access' : 'healing',
    result: advice.situation === 'snapshotDirUnavailable' ? 'fail' : 'warn',
    message: advice.cause,
    ...(next === '' ? {} : { next }),
  };
}
