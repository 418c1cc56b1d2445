/** Implements `coordinator adopt take`, `adopt undo` and `adopt finish`. */

import { resolve } from 'node:path';
import { readLenientYaml } from '@etcd-agent/strict-yaml';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { readInputText } from '../../../base/input-file.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import type {
  ForeignClusterOptions,
  ForeignConnection,
} from '../../../operations/adopt/connect/connection.js';
import { parseHostPort } from '../../../operations/adopt/inspect/plan/match-members.js';
import { checkTopologyWritable } from '../../../operations/adopt/inspect/topology-file.js';
import { finishAdoptionChange } from '../../../operations/adopt/take/finish-change.js';
import { takeoverChange } from '../../../operations/adopt/take/take-change.js';
import { undoAdoptionChange } from '../../../operations/adopt/take/undo-change.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import type { CliOptions } from '../../definitions/index.js';
import { backupInitHandler } from '../backup/backup.js';
import { foreignConnectionFromFlags } from './foreign-connection.js';
import { snapshotOffer } from './snapshot-offer.js';

export async function adoptTakeHandler(
  context: CommandContext,
  options: CliOptions<'adopt take'>,
): Promise<CommandView> {
  const { node, write: file, dryRun, yes, allowDowntime, disconnectClients } = options;
  const cluster = await openCluster(context.stateDir);
  await checkTopologyFile(file, cluster);
  const change = takeoverChange(context, {
    ...{
      node,
      dryRun,
      yes,
      allowDowntime,
      disconnectClients,
      topologyFile: file,
      snapshotFile: options.snapshot,
    },
    drop: options.drop?.match(/[^,\s]+/g) ?? [],
    connection: await connectionTo(cluster, options),
  });
  const outcome = await runChange(context, change, {
    ...options,
    preview: (plan, observed) => planText(change.outline(plan, observed).steps, observed),
  });
  if (outcome.kind === 'declined') throw declinedFailure();
  const { kind, plan, observed, steps, notes } = outcome;
  const taken = [...observed.taken, ...(kind === 'done' ? plan.nodes : [])];
  const remaining = cluster.nodeAddresses.map(({ name }) => name).filter((name) => !taken.includes(name));
  const snapshot = kind === 'done' ? outcome.result.snapshot : null;
  const isWritten = kind === 'done' && observed.taken.length === 0;
  const topology = { file: isWritten ? file : null, text: observed.topologyText };
  const document = {
    kind: 'AdoptTake',
    outcome: kind,
    nodes: plan.nodes,
    taken,
    remaining,
    steps,
    snapshot,
    topology,
  };
  if (kind === 'planned' && steps.length > 0)
    return {
      document,
      table: planText(steps, observed),
      notes: [...notes, nextStep(rerunCommandWithoutDryRun())],
    };
  return {
    document,
    table: [
      ...(isWritten && yes ? [observed.topologyText] : []),
      `taken: ${taken.join(', ')}${remaining.length === 0 ? '' : `; not taken yet: ${remaining.join(', ')}`}`,
      ...(snapshot === null ? [] : [`verified snapshot: ${snapshot}`]),
      ...(isWritten ? [`topology: ${file} (use this file from now on)`] : []),
    ].join('\n'),
    notes: [
      nextStep(
        (remaining.length === 0 ? refusalAdvice.finishAdoption() : refusalAdvice.takeRemaining()).next,
      ),
    ],
  };
}

export async function adoptUndoHandler(
  context: CommandContext,
  options: CliOptions<'adopt undo'>,
): Promise<CommandView> {
  const { node, allowDowntime } = options;
  const connection = await connectionTo(await openCluster(context.stateDir), options);
  const order = { node, connection, allowDowntime };
  const { kind, plan, steps, notes } = await runChange(context, undoAdoptionChange(context, order), options);
  if (kind === 'declined') throw declinedFailure();
  const nodes = [...plan.unchecked, ...plan.rolling];
  const document = { kind: 'AdoptUndo', outcome: kind, nodes, steps };
  if (steps.length === 0)
    return { document, table: `${node === undefined ? 'no node is' : `${node} is not`} taken` };
  if (kind === 'planned')
    return {
      document,
      table: formatNumberedSteps(steps),
      notes: [...notes, nextStep(rerunCommandWithoutDryRun())],
    };
  return {
    document,
    table: `restored: ${nodes.join(', ') || 'no node was taken'}`,
    notes: plan.completes
      ? ['the agents no longer manage etcd']
      : [nextStep(refusalAdvice.takeRemaining().next)],
  };
}

export async function adoptFinishHandler(
  context: CommandContext,
  options: CliOptions<'adopt finish'>,
): Promise<CommandView> {
  const outcome = await runChange(context, finishAdoptionChange(context), options);
  const { kind, steps, notes } = outcome;
  if (kind === 'declined') throw declinedFailure();
  const backups = outcome.kind === 'done' ? outcome.result : [];
  const document = { kind: 'AdoptFinish', outcome: kind, steps, backups };
  if (steps.length === 0) return { document, table: 'there is no unfinished adoption' };
  if (kind === 'planned')
    return {
      document,
      table: formatNumberedSteps(steps),
      notes: [...notes, nextStep(rerunCommandWithoutDryRun())],
    };
  const directories = [...new Set(backups.map(({ directory }) => directory))].join(', ');
  const { cluster, record } = outcome.observed;
  const key =
    (await readBackupKey(cluster.state)) === undefined ? await createRecoveryFile(context) : undefined;
  return {
    document: { ...document, recoveryFile: key?.document?.recoveryFile ?? null },
    exit: key?.exit ?? 'ok',
    table: `the adoption is finished${directories === '' ? '' : `; the previous files are in ${directories} on each host`}`,
    notes: [
      nextStep(`${coordinator()} status   # lists what is left to harden`),
      ...(await snapshotOffer(cluster, record!.etcdVersion)),
    ],
    lastNotes: key?.notes ?? [],
  };
}

/** The adoption is finished even if this fails. */
async function createRecoveryFile(context: CommandContext): Promise<CommandView> {
  try {
    return await backupInitHandler(context, { recoveryFile: undefined, file: undefined, rotate: false });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const notes = [nextStep(`${coordinator()} backup init --recovery-file FILE`)];
    return withUnmet({ document: undefined, table: undefined, notes }, [
      `there is no recovery file: ${error.message}`,
    ]);
  }
}

function planText(
  steps: readonly string[],
  { taken, topologyText }: { taken: readonly string[]; topologyText: string },
) {
  return [...(taken.length === 0 ? [topologyText] : []), formatNumberedSteps(steps)].join('\n');
}

/** Without `--endpoints`, uses the nodes' https URLs if a TLS option is given, and otherwise their http URLs. */
function connectionTo(
  { nodeAddresses }: Cluster,
  options: ForeignClusterOptions,
): Promise<ForeignConnection> {
  const { ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ETCDCTL_CERT } = process.env;
  if (options.endpoints !== undefined || ETCDCTL_ENDPOINTS) return foreignConnectionFromFlags(options);
  const usesTls = Boolean(options.cacert || options.cert || ETCDCTL_CACERT || ETCDCTL_CERT);
  const urls = nodeAddresses.map(({ clientURL, plaintextURLs: [plaintext] = [] }) =>
    usesTls || plaintext === undefined
      ? clientURL
      : clientURL.replace(/^https(.*):\d+$/, `http$1:${parseHostPort(plaintext)!.port}`),
  );
  return foreignConnectionFromFlags({ ...options, endpoints: urls.join(',') });
}

/** An existing file may be replaced only if it is a topology of this cluster. */
async function checkTopologyFile(file: string, { topology, state }: Cluster): Promise<void> {
  await checkTopologyWritable(file, true);
  const text = await readInputText(file, (why) => new Error(why)).catch(({ message }: Error) =>
    message === 'ENOENT' ? undefined : '',
  );
  const isStored = resolve(file) === state.file('cluster.yaml');
  if (
    text === undefined ||
    (!isStored && (readLenientYaml(text) as { name?: unknown } | undefined)?.name === topology.name)
  )
    return;
  throw new Failure({
    exit: 'refused',
    what: `${file} already exists, and is ${isStored ? 'part of the state directory' : `not a topology of cluster ${topology.name}`}`,
    next: 'name another file with --write FILE',
  });
}
