/** `coordinator bootstrap`: creates the cluster, or resumes an interrupted bootstrap. */

import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { describeRevocationRestart } from '../../../cluster/specs/plan/pending-restart.js';
import { memberRows } from '../../../cluster/status/members.js';
import { formatNumberedSteps } from '../../../operations/runner/run-change.js';
import type { BootstrapObservation } from '../../../operations/setup/bootstrap/observe-and-plan.js';
import type { BootstrapStep } from '../../../operations/setup/bootstrap/plan/plan.js';
import { bootstrap } from '../../../operations/setup/bootstrap/run.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import type { CliOptions } from '../../definitions/index.js';
import { endpointHealthLine, memberTable } from '../../output/members.js';
import { withRemovedNodesRevoked } from '../security/revocation-restart.js';

export async function bootstrapHandler(
  context: CommandContext,
  flags: CliOptions<'bootstrap'>,
): Promise<CommandView> {
  const outcome = await bootstrap(context, { ...flags, preview: describeSteps });
  const { cluster } = outcome.observed;
  switch (outcome.kind) {
    case 'nothingToDo':
    case 'planned':
      return {
        document: { kind: 'BootstrapPlan', cluster: cluster.topology.name, steps: outcome.plan },
        table: describeSteps(outcome.plan, outcome.observed),
        notes: [...outcome.notes, nextStep(rerunCommandWithoutDryRun())],
      };
    case 'declined':
      return {
        document: { kind: 'Bootstrap', outcome: 'declined' },
        table: undefined,
        exit: 'failed',
        notes: outcome.notes,
      };
    case 'done': {
      const { left, notes, observation, findings, unmet } = outcome.result;
      if (observation === undefined) return awaitingRestore(cluster);
      const view = summary(
        { ...cluster, nodeAddresses: cluster.nodeAddresses.filter(({ name }) => !left.includes(name)) },
        observation,
        findings,
      );
      const shown =
        left.length === 0
          ? view
          : { ...view, notes: [`${left.join(', ')} has left the cluster`, ...notes, ...(view.notes ?? [])] };
      const lacksKey =
        outcome.observed.record?.completedAt === undefined &&
        (await readBackupKey(cluster.state)) === undefined;
      const keyNotes = lacksKey
        ? [`the CA keys have no copy yet; to write the recovery file: ${refusalAdvice.noRecoveryFile().next}`]
        : [];
      const noted = { ...shown, notes: [...keyNotes, ...(shown.notes ?? [])] };
      return withRemovedNodesRevoked(context, withUnmet(noted, unmet), {
        nodes: left,
        yes: true,
        disconnectClients: flags.disconnectClients,
      });
    }
  }
}

function awaitingRestore({ topology: { name, snapshots } }: Cluster): CommandView {
  return {
    document: { kind: 'Bootstrap', outcome: 'awaitingRestore', cluster: name },
    table: `The new hosts of ${name} are configured. The restore will start etcd.`,
    notes: [
      nextStep(
        refusalAdvice.restoreRebuilt({ hasS3: snapshots?.s3 !== undefined, hasLog: snapshots?.continuous })
          .next,
      ),
    ],
  };
}

function summary(
  cluster: Cluster,
  observed: ClusterView,
  findings: readonly { node: string; check: string; message: string }[],
): CommandView {
  const rows = memberRows(cluster.nodeAddresses, observed);
  const lines = observed.endpoints.map(endpointHealthLine);
  return {
    document: {
      kind: 'Bootstrap',
      outcome: 'done',
      cluster: cluster.topology.name,
      members: rows,
      health: observed.endpoints.map(({ endpoint, health }) => ({ endpoint, ...health })),
    },
    table: [memberTable(rows), '', ...lines].join('\n'),
    notes: [
      ...findings.map(({ node, check, message }) => warning('existing', `${node} ${check}: ${message}`)),
      nextStep(`eval "$(${coordinator()} env)"; etcdctl member list`),
      `      ${coordinator()} status`,
    ],
  };
}

/** Formats the plan with one line per step. */
function describeSteps(steps: readonly BootstrapStep[], { cluster, record }: BootstrapObservation): string {
  const { topology, nodeAddresses } = cluster;
  const { leaving = [] } = record ?? {};
  const last =
    leaving.length === 0
      ? []
      : [
          `then remove ${leaving.join(', ')} from the cluster`,
          ...describeRevocationRestart(['the remaining members']),
        ];
  const nodes = nodeAddresses.map(({ name, clientURL }) => `${name} ${clientURL}`).join(', ');
  return [`Cluster ${topology.name}: ${nodes}`, formatNumberedSteps(steps.map(describe)), ...last].join('\n');
}

function describe(step: BootstrapStep): string {
  const nodes = 'nodes' in step ? step.nodes.join(', ') : '';
  switch (step.kind) {
    case 'enrol':
      return `enrol ${nodes} with their join tokens`;
    case 'quarantine':
      return `stop etcd on ${nodes} and move aside the data from bootstrap ${step.bootstrapId}`;
    case 'install':
      return `install etcd on ${nodes} if it is missing or does not match the topology`;
    case 'preflight':
      return `check ${nodes} and test the settings on a temporary etcd instance; stop if any check fails`;
    case 'certify':
      return `generate keys on ${nodes}, then issue and install certificates`;
    case 'record':
      return step.what === 'new'
        ? 'generate a new cluster token and record the bootstrap in the state directory'
        : 'record the new cluster configuration in the state directory';
    case 'configure':
      return `write etcd.conf on ${nodes}`;
    case 'start':
      return `start etcd on ${nodes}`;
    case 'verify':
      return `wait until a write succeeds through ${nodes}, then verify the member list and IDs`;
  }
}
