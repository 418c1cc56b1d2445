/** Formats the plan and result of `coordinator install` for each host. */

import { failureStepLine, nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import type { ExitCodeName, Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import type { AgentInstallContext } from '../../../operations/setup/install-agent/context.js';
import type {
  AgentInstallResult,
  HostInstallPlan,
} from '../../../operations/setup/install-agent/install-agents.js';
import type {
  HostInstallOutcome,
  HostObservation,
} from '../../../operations/setup/install-agent/install-host.js';
import type { AgentInstallStep } from '../../../operations/setup/install-agent/plan/plan.js';
import { formatSshCall, type SshCall } from '../../../operations/setup/install-agent/ssh.js';
import { renderTable } from '../../output/table.js';

type NextStepInputs = Pick<AgentInstallContext, 'bootstrapped' | 'replacesCoordinator'>;

export function installView(results: readonly AgentInstallResult[], context: NextStepInputs): CommandView {
  const failures = results.flatMap(({ outcome }) => outcome.failure ?? []);
  const exit = exitOf(failures);
  const rows = results.map(({ target, outcome }) => ({
    node: target.nodeAddress.name,
    host: target.host,
    result: resultOf(outcome),
    version: outcome.version ?? null,
    before: outcome.before ?? null,
    steps: outcome.done,
    kept: outcome.kept,
    ...(outcome.failure === undefined ? {} : { error: outcome.failure.parts }),
  }));
  return {
    document: { kind: 'Install', nodes: rows },
    table: renderTable(
      ['NODE', 'HOST', 'RESULT', 'AGENT', 'DETAIL'],
      rows.map(({ node, host, result, version }, at) => [
        node,
        host,
        result,
        version ?? '',
        detailOf(results[at]!.outcome),
      ]),
    ),
    exit,
    notes: [...failures.flatMap(failureNotes), ...nextNotes(exit, context, results)],
  };
}

/** Summarizes the outcome in one word. */
function resultOf({ failure, done, before, version }: HostInstallOutcome): string {
  if (failure !== undefined) return failure.parts.exit === 'interrupted' ? 'interrupted' : 'failed';
  if (before !== version) return before === undefined ? 'installed' : 'upgraded';
  if (done.includes('token')) return 'enrolled';
  return done.includes('enable') && !done.includes('installFromRepository') ? 'started' : 'unchanged';
}

function detailOf({ failure, before, version, kept }: HostInstallOutcome): string {
  if (failure !== undefined) return failure.parts.what;
  const from = before !== undefined && before !== version ? [`was ${before}`] : [];
  return [...from, ...(kept.length === 0 ? [] : [`unchanged: ${keptText(kept)}`]), 'reachable'].join('; ');
}

/**
 * Display labels for the items that an installation left unchanged (`kept`). The underlying values cannot be reworded,
 * because they appear in JSON output.
 */
const keptLabels: Readonly<Record<string, string>> = {
  runs: 'running',
  'has the join token': 'join token installed',
};

function keptText(kept: readonly string[]): string {
  return kept.map((value) => keptLabels[value] ?? value).join(', ');
}

/**
 * Picks one exit code for several failures. An interruption takes precedence, followed by an authentication or trust
 * error (`identity`), as in `coordinator check`. Otherwise, the first failure determines the code.
 */
function exitOf(failures: readonly Failure[]): ExitCodeName {
  const exits = failures.map(({ parts }) => parts.exit);
  for (const severe of ['interrupted', 'identity'] as const) if (exits.includes(severe)) return severe;
  return exits[0] ?? 'ok';
}

function failureNotes({ parts: { exit, what, where, cause, next } }: Failure): string[] {
  if (exit === 'interrupted') return [];
  return [
    `error: ${what}`,
    ...(where ?? []).map((nodeAddress) => `  where: ${nodeAddress}`),
    ...(cause === undefined ? [] : [`  cause: ${cause}`]),
    ...(next === undefined ? [] : [failureStepLine(next)]),
  ];
}

function nextNotes(
  exit: ExitCodeName,
  { bootstrapped, replacesCoordinator }: NextStepInputs,
  results: readonly AgentInstallResult[],
): OutputNote[] {
  if (exit === 'interrupted') return [`interrupted; ${rerunToResumeAdvice}`];
  if (exit !== 'ok') return [];
  const adopt = nextStep(`${coordinator()} adopt take, with the connection options of adopt inspect`);
  const create = `${coordinator()} check, then ${coordinator()} bootstrap`;
  if (!bootstrapped && replacesCoordinator) return [adopt];
  const running = results.flatMap(({ target, outcome }) => (outcome.runsEtcd ? target.nodeAddress.name : []));
  if (!bootstrapped && running.length > 0)
    return [`etcd already runs on ${running.join(', ')}; only if you do not need its data: ${create}`, adopt];
  if (!bootstrapped) return [nextStep(create)];
  // The cluster is already bootstrapped, so a host that has just received a join token still has to join it. Suggest
  // `bootstrap`, which tells the host's agent which etcd member to replace.
  const newcomers = results.some(({ outcome }) => outcome.done.includes('token'));
  return [nextStep(`${coordinator()} ${newcomers ? 'bootstrap' : 'status'}`)];
}

/** Formats the dry-run output, which lists the exact commands that would run on each host. */
export function installPlanView(
  plans: readonly HostInstallPlan[],
  { tag }: Pick<AgentInstallContext, 'tag'>,
  notes: readonly string[],
): CommandView {
  const hosts = plans.map(({ target, observation }) => ({
    node: target.nodeAddress.name,
    host: target.host,
    ...('probe' in observation
      ? planOf(observation, tag)
      : { refused: observation.parts.what, next: observation.parts.next }),
  }));
  const failures = plans.flatMap(({ observation }) => ('probe' in observation ? [] : [observation]));
  const refused = hosts.some((host) => 'refused' in host);
  return {
    document: { kind: 'InstallPlan', nodes: hosts },
    table: hosts.map(hostText).join('\n\n'),
    exit: failures.length > 0 ? exitOf(failures) : refused ? 'refused' : 'ok',
    notes: [...failures.flatMap(failureNotes), ...notes, nextStep(rerunCommandWithoutDryRun())],
  };
}

type PlanOf =
  | { readonly refused: string; readonly next: string | undefined }
  | {
      readonly kept: readonly string[];
      readonly steps: readonly { readonly step: string; readonly run: readonly string[] }[];
    };

function planOf({ plan, calls }: HostObservation, tag: string): PlanOf {
  if (plan.kind === 'refuse') return { refused: plan.what, next: plan.next };
  return {
    kept: plan.kept,
    steps: plan.steps.map((step) => ({ step: step.kind, run: callsOf(step, calls, tag).map(formatSshCall) })),
  };
}

function callsOf(step: AgentInstallStep, calls: HostObservation['calls'], tag: string): readonly SshCall[] {
  // On the host, mktemp replaces the Xs with random characters.
  const someDirectory = `/var/tmp/etcd-agent-install.${tag}.XXXXXXXXXX`;
  switch (step.kind) {
    case 'copy':
      return [calls.createUploadDir(), calls.copy(step, someDirectory)];
    case 'install':
      return [calls.install(step, someDirectory)];
    case 'installFromRepository':
      return [calls.installFromRepository(step)];
    case 'token':
      return [calls.token(step.replacesCoordinator)];
    case 'enable':
      return [calls.enable()];
    case 'answer':
      return [];
  }
}

function hostText(host: { readonly node: string; readonly host: string } & PlanOf): string {
  const head = `# ${host.node} (ssh ${host.host})`;
  if ('refused' in host)
    return `${head}: refused: ${host.refused}${host.next === undefined ? '' : `\n#   ${nextStep(host.next)}`}`;
  const kept = host.kept.length === 0 ? '' : `, unchanged: ${keptText(host.kept)}`;
  const lines = host.steps.flatMap(({ step, run }) => [
    `# ${step === 'answer' ? 'verify' : step}${run.length === 0 ? ': check that the agent is reachable from this machine' : ''}`,
    ...run,
  ]);
  return [`${head}${kept}`, ...lines].join('\n');
}
