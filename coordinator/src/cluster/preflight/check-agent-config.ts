/** Checks the agent.yaml that is on a host's disk now. A mistake in it has no effect until the agent's next start. */

import { Failure } from '../../base/failure.js';
import { requireAnswers } from '../agents/optional-query.js';
import type { AgentConnections } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import { type PreflightFinding, preflightFinding } from './findings.js';

/** Returns no finding if the file is valid and in effect. */
export async function checkAgentConfig({ nodeAddress, call }: NodeLink): Promise<PreflightFinding[]> {
  const facts = await call('preflight.config', {});
  const { name } = nodeAddress;
  if (facts.problems.length > 0)
    return facts.problems.map((problem) =>
      preflightFinding(nodeAddress, 'agent-config', 'fail', `the agent would not start again: ${problem}`, {
        next: `on ${name}: correct the agent's configuration file, then verify it with etcd-agent status`,
      }),
    );
  if (facts.changed.length === 0) return [];
  const message = `the agent's next start changes ${facts.changed.join(', ')}`;
  return [
    preflightFinding(nodeAddress, 'agent-config', 'warn', message, {
      next: `if that is intended, on ${name}: systemctl restart etcd-agent`,
    }),
  ];
}

/** Throws Failure if the agent on one of these nodes would not start after a reboot. An empty list selects all nodes. */
export async function requireValidAgentConfigs(
  connections: AgentConnections,
  nodes: readonly string[],
): Promise<void> {
  const links = connections.links.filter(
    ({ nodeAddress }) => nodes.length === 0 || nodes.includes(nodeAddress.name),
  );
  const responded = await requireAnswers(links, "the agent's configuration", checkAgentConfig);
  const failed = responded.flatMap(({ value }) => value).find(({ result }) => result === 'fail');
  if (failed === undefined) return;
  const { node, message, next } = failed;
  throw new Failure({ exit: 'refused', what: `cannot reboot ${node}`, where: [message], next: next! });
}
