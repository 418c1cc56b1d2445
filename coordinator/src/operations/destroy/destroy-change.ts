/** Implements `coordinator destroy`, except for its last step. The state directory moves after the audit log is closed. */

import { FileError } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { localDisk } from '../../base/local-disk.js';
import { system } from '../../base/system.js';
import { toNodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import {
  type Destruction,
  movedStatePath,
  type NodeOutcome,
  saveDestruction,
} from '../../store/state/destruction.js';
import { describeClient } from '../rolling/connected-clients.js';
import type { AuditedSteps, Change } from '../runner/change.js';
import { type DestroyObservation, observeDestroy } from './observe-destroy.js';
import {
  type DestroyPlan,
  describeDestroySteps,
  guardApplications,
  planDestroy,
} from './plan/plan-destroy.js';

/** The agent finishes the step of a running repair first, and then waits for etcd to stop. */
const destroyMsMax = 3 * 60_000;

export interface GuardedDestroyPlan extends DestroyPlan {
  /** About the applications that still use the cluster. */
  readonly warnings: readonly Warning[];
}

export function destroyChange(
  context: CommandContext,
  disconnectClients: boolean,
): Change<DestroyObservation, GuardedDestroyPlan, Destruction> {
  const { stateDir, progress } = context;
  const newMark = `destroyed-${system.clock
    .now()
    .toISOString()
    .replace(/:|\.\d+/g, '')}`;
  return {
    action: 'destroy',
    // The agents that would raise an alert are un-enrolled at the same time.
    interruptsMembers: false,
    affectsDependents: true,
    excludesMaintenance: false,
    // `observeDestroy` refuses it, with other advice.
    duringAdoption: 'allowed',
    destroysCluster: true,
    observe: (scope) => progress.phase('Inspect the nodes', () => observeDestroy(stateDir, scope, newMark)),
    plan: ({ nodes, earlier, clients, patroni }) => ({
      ...planDestroy(nodes, earlier),
      warnings: guardApplications(clients.map(describeClient), patroni, disconnectClients),
    }),
    outline: (plan, { cluster: { topology }, mark, recoveryFile }) => ({
      steps: describeDestroySteps(plan, {
        stateDir: movedStatePath(stateDir, mark) === stateDir ? undefined : stateDir,
        recoveryFile,
      }),
      nodes: plan.targets,
      removed: plan.targets,
      resume: `${coordinator()} destroy${disconnectClients ? ' --disconnect-clients' : ''}`,
      confirmation: {
        name: topology.name,
        question: `This stops ${topology.name} permanently. No data is deleted.`,
      },
    }),
    execute: (plan, observed, operation) => execute(context, plan, observed, operation),
    audit: ({ nodes }) => ({ after: { nodes: nodes.map(({ node, status }) => ({ node, status })) } }),
  };
}

/** Returns the record before any request. It keeps the paths that an interrupted run has recorded. */
export function initialDestruction(
  { targets, others }: DestroyPlan,
  { cluster: { topology }, earlier, mark }: DestroyObservation,
): Destruction {
  const begun = earlier?.nodes.filter(({ node }) => targets.includes(node)) ?? [];
  const s3 = topology.snapshots?.s3;
  const bucket = s3 && `s3://${[s3.bucket, s3.prefix, topology.name].filter(Boolean).join('/')}`;
  return { ...earlier, cluster: topology.name, mark, nodes: [...others, ...begun], bucket };
}

async function execute(
  { progress, terminal }: CommandContext,
  plan: DestroyPlan,
  observed: DestroyObservation,
  operation: AuditedSteps,
): Promise<Destruction> {
  const { cluster, links, mark, recoveryFile } = observed;
  const destruction = initialDestruction(plan, observed);
  let saving = Promise.resolve();
  const save = () => {
    saving = saving.then(() => saveDestruction(cluster.state, destruction));
    return saving;
  };
  await operation.step('record the start', save);
  const record = (outcome: NodeOutcome) => {
    const others = destruction.nodes.filter(({ node }) => node !== outcome.node);
    destruction.nodes = [...others, outcome].sort((a, b) => a.node.localeCompare(b.node));
    return save();
  };
  const destroy = (link: NodeLink) => destroyNode(link, observed, record);
  if (links.length > 0)
    await operation.step('destroy the nodes', () =>
      progress.phase('Stop etcd and move its files aside', () => Promise.all(links.map(destroy))),
    );
  if (recoveryFile === undefined) return destruction;
  await operation.step('rename the recovery file', async () => {
    destruction.recoveryFile = `${recoveryFile}.${mark}`;
    await save();
    await localDisk.files.move(recoveryFile, destruction.recoveryFile).catch((error: unknown) => {
      if (!(error instanceof FileError)) throw error;
      terminal.show(warning('harmless', `${error.message}; give the next cluster another --recovery-file`));
      destruction.recoveryFile = recoveryFile;
      return save();
    });
  });
  return destruction;
}

/** Records the paths before the un-enrolment, so that an interruption cannot lose them. */
async function destroyNode(
  link: NodeLink,
  { nodes, mark }: DestroyObservation,
  record: (outcome: NodeOutcome) => Promise<void>,
): Promise<void> {
  const { node, address, certificateSha256 } = nodes.find((each) => each.node === link.nodeAddress.name)!;
  let outcome: NodeOutcome = { node, address, certificateSha256, status: 'missed' };
  const miss = (error: unknown) =>
    record({ ...outcome, why: toNodeFailure(link.nodeAddress, error).parts.what });
  try {
    const { moved, missingData } = await link.call('node.destroy', { mark, dryRun: false }, destroyMsMax);
    outcome = { ...outcome, moved: moved ?? undefined, missingData: missingData ?? undefined };
  } catch (error) {
    return miss(error);
  }
  await record({ ...outcome, why: 'its agent is still enrolled' });
  await link.call('node.unenrol', { mark }).then(() => record({ ...outcome, status: 'destroyed' }), miss);
}
