/**
 * `coordinator etcd install [NODE...]`: installs etcd, using the version specified in the topology. Skips hosts that
 * already have that version. Does not start etcd.
 */
import { resolve } from 'node:path';
import { nextStep } from '../../../base/advice/next-step.js';
import type { CommandContext } from '../../../base/context.js';
import type { ExitCodeName } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import type { EtcdInstallReport } from '../../../operations/install-etcd/install-etcd.js';
import { installEtcdChange } from '../../../operations/install-etcd/install-etcd.js';
import type { EtcdInstallOutcome } from '../../../operations/install-etcd/install-on-nodes.js';
import {
  describeInstallDecision,
  type InstallDecision,
} from '../../../operations/install-etcd/plan/plan-install.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

export async function etcdInstallHandler(
  context: CommandContext,
  { nodes, dryRun, file }: CliOptions<'etcd install'>,
): Promise<CommandView> {
  const change = installEtcdChange(context, { nodes, file: file === undefined ? undefined : resolve(file) });
  const outcome = await runChange(context, change, { dryRun });
  return view(outcome.kind === 'done' ? outcome.result : outcome.plan, dryRun, outcome.notes);
}

function view(
  { decisions, outcomes }: EtcdInstallReport,
  dryRun: boolean,
  notes: readonly string[],
): CommandView {
  const rows = [
    ...decisions.map((decision) => {
      const outcome = outcomes.find(({ node }) => node === decision.node);
      return { node: decision.node, ...rowOf(decision, outcome) };
    }),
    ...outcomes
      .filter(({ node }) => !decisions.some((decision) => decision.node === node))
      .map((outcome) => ({ node: outcome.node, ...rowOf(undefined, outcome) })),
  ];
  const nexts = [
    ...new Set([
      ...decisions.flatMap((decision) => (decision.kind === 'refused' ? [decision.next] : [])),
      ...outcomes.flatMap((outcome) => (outcome.kind === 'failed' ? (outcome.failure.parts.next ?? []) : [])),
    ]),
  ];
  return {
    document: { kind: 'EtcdInstall', outcome: dryRun ? 'planned' : 'done', nodes: rows },
    table: renderTable(
      ['NODE', 'RESULT', 'MESSAGE'],
      rows.map(({ node, result, message }) => [node, result, message]),
    ),
    exit: exitOf(decisions, outcomes),
    notes: [...nexts.map(nextStep), ...notes],
  };
}

function rowOf(decision: InstallDecision | undefined, outcome: EtcdInstallOutcome | undefined) {
  if (outcome?.kind === 'failed') {
    const { what, cause } = outcome.failure.parts;
    return { result: 'failed', message: cause === undefined ? what : `${what} (${cause})` };
  }
  if (outcome?.kind === 'installed') {
    const { version, path, changed } = outcome;
    return { result: changed ? 'installed' : 'present', message: `${path} ${version}`, version, path };
  }
  return { result: decision!.kind, message: describeInstallDecision(decision!) };
}

function exitOf(
  decisions: readonly InstallDecision[],
  outcomes: readonly EtcdInstallOutcome[],
): ExitCodeName {
  const failed = outcomes.flatMap((outcome) =>
    outcome.kind === 'failed' ? [outcome.failure.parts.exit] : [],
  );
  if (failed.length > 0) return failed[0]!;
  return decisions.some(({ kind }) => kind === 'held' || kind === 'refused') ? 'refused' : 'ok';
}
