/** `coordinator bootstrap`: from agents to a healthy cluster, or on from wherever it was interrupted. */
import { coordinator, sameCommand } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { type ClusterView, viewCluster } from '../../cluster/core/probe-members.js';
import { memberRows } from '../../cluster/status/members.js';
import type { BootstrapStep } from '../../operations/bootstrap/plan/plan.js';
import { bootstrap } from '../../operations/bootstrap/run.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { healthLine } from '../output/health-line.js';
import { memberTable } from '../output/members.js';
import { ask } from './ask.js';
import { endParting } from './leaving-nodes.js';

export interface BootstrapFlags {
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly reset: boolean;
  readonly timeoutMs: number;
}

export async function bootstrapCommand(context: CommandContext, flags: BootstrapFlags): Promise<View> {
  const { stateDir, progress } = context;
  const cluster = await openCluster(stateDir);
  const { leaving = [] } = (await readClusterRecord(cluster.state)) ?? {};
  const last = leaving.length === 0 ? '' : `\nthen remove ${leaving.join(', ')} from the cluster`;
  const outcome = await bootstrap({
    cluster,
    progress,
    ...flags,
    confirm: async (steps, lock) => {
      if (flags.yes) return true;
      process.stderr.write(`${describeSteps(cluster, steps)}${last}\n`);
      return ask(`Bootstrap ${cluster.topology.name} on ${cluster.nodeAddresses.length} nodes?`, lock);
    },
  });
  switch (outcome.kind) {
    case 'planned':
      return {
        document: { kind: 'BootstrapPlan', cluster: cluster.topology.name, steps: outcome.steps },
        table: `${describeSteps(cluster, outcome.steps)}${last}`,
        notes: [`nothing was changed; next: ${sameCommand()}`],
      };
    case 'declined':
      return {
        document: { kind: 'Bootstrap', outcome: 'declined' },
        table: undefined,
        exit: 'failed',
        notes: ['nothing was changed'],
      };
    case 'done': {
      const { left, refused, notes } = await endParting(context);
      if (refused !== undefined) return refused;
      if (left.length === 0) return summary(cluster, outcome.seen, outcome.findings);
      const now = await openCluster(stateDir);
      const seen = await viewCluster(now.nodeAddresses, await readAdminCredentials(now.state));
      const view = summary(now, seen, outcome.findings);
      return { ...view, notes: [`${left.join(', ')} has left the cluster`, ...notes, ...(view.notes ?? [])] };
    }
  }
}

function summary(
  cluster: Cluster,
  seen: ClusterView,
  findings: readonly { node: string; check: string; message: string }[],
): View {
  const rows = memberRows(cluster.nodeAddresses, seen);
  const lines = seen.endpoints.map(healthLine);
  return {
    document: {
      kind: 'Bootstrap',
      outcome: 'done',
      cluster: cluster.topology.name,
      members: rows,
      health: seen.endpoints.map(({ endpoint, health }) => ({ endpoint, ...health })),
    },
    table: [memberTable(rows), '', ...lines].join('\n'),
    notes: [
      ...findings.map(({ node, check, message }) => `warning: ${node} ${check}: ${message}`),
      `next: eval "$(${coordinator()} env)"; etcdctl member list`,
      `      ${coordinator()} status`,
    ],
  };
}

/** The plan in words, a line a step. */
function describeSteps({ topology, nodeAddresses }: Cluster, steps: readonly BootstrapStep[]): string {
  const lines = steps.map((step, index) => `${String(index + 1).padStart(2)}. ${describe(step)}`);
  const nodes = nodeAddresses.map(({ name, clientURL }) => `${name} ${clientURL}`).join(', ');
  return [`Cluster ${topology.name}: ${nodes}`, ...lines].join('\n');
}

function describe(step: BootstrapStep): string {
  const nodes = 'nodes' in step ? step.nodes.join(', ') : '';
  switch (step.kind) {
    case 'enrol':
      return `enrol ${nodes} with their join tokens`;
    case 'quarantine':
      return `stop etcd on ${nodes} and move the data of bootstrap ${step.bootstrapId} aside`;
    case 'install':
      return `install etcd on ${nodes}, where it is missing or not the one of the topology`;
    case 'preflight':
      return `check ${nodes}; go on only if nothing fails`;
    case 'certify':
      return `make keys on ${nodes}, certify and install them`;
    case 'record':
      return step.what === 'new'
        ? 'write down a new bootstrap with a fresh random token'
        : 'write down the next generation';
    case 'configure':
      return `write etcd.conf on ${nodes}`;
    case 'start':
      return `start etcd on ${nodes}`;
    case 'verify':
      return `wait until a write succeeds through ${nodes}, and compare members and ids`;
  }
}
