/** `coordinator install [NODE...]`. */

import { resolve } from 'node:path';
import { nextStep } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { InstallTarget } from '../../../operations/setup/install-agent/context.js';
import { installAgentsChange } from '../../../operations/setup/install-agent/install-agents.js';
import { manualInstallInstructions } from '../../../operations/setup/install-agent/manual.js';
import { readAgentPackages } from '../../../operations/setup/install-agent/package-files.js';
import type { DesiredHostState } from '../../../operations/setup/install-agent/plan/plan.js';
import { checkedSshOptions, resolveInstallTargets } from '../../../operations/setup/install-agent/targets.js';
import type { CliOptions } from '../../definitions/index.js';
import { installPlanView, installView } from './install-view.js';

export async function installHandler(
  context: CommandContext,
  given: CliOptions<'install'>,
): Promise<CommandView> {
  const names = given.nodes.filter((word) => !isPackageFile(word));
  const flags = { ...given, packages: [...given.packages, ...given.nodes.filter(isPackageFile)] };
  const cluster = await openCluster(context.stateDir);
  const targets = resolveInstallTargets(cluster.nodeAddresses, names, flags.hosts);
  const options = checkedSshOptions(flags.sshOptions);
  const source = await sourceOf(flags);
  if (flags.manual) {
    const enrolled = await enrolledNodes(
      cluster.state,
      targets.map(({ nodeAddress }) => nodeAddress.name),
    );
    return manual(targets, source, flags.replacesCoordinator, enrolled);
  }
  const settings = { options, configFile: flags.sshConfig, user: flags.user };
  const outcome = await context.cancellation.abortable((signal) =>
    runChange(
      context,
      installAgentsChange(context, {
        targets,
        settings,
        source,
        signal,
        replacesCoordinator: flags.replacesCoordinator,
        parallel: flags.parallel,
        resume: resumeCommand(names, flags),
      }),
      flags,
    ),
  );
  return outcome.kind === 'done'
    ? installView(outcome.result, outcome.observed)
    : installPlanView(outcome.plan, outcome.observed, outcome.notes);
}

/** The shell expands `--package *.deb` to several words, and all but the first arrive as node names. */
function isPackageFile(word: string): boolean {
  return /(^|\/)etcd-agent[-_][^/]*\.(deb|rpm)$/.test(word);
}

/** Builds the command that resumes this installation. The command uses absolute paths, so it works from any directory. */
function resumeCommand(names: readonly string[], flags: CliOptions<'install'>): string {
  const words = [
    ...names,
    ...(flags.repository ? ['--repo'] : []),
    ...(flags.replacesCoordinator ? ['--replace-coordinator'] : []),
    ...sshFlagArgs(flags),
  ];
  return `${coordinator()} install ${words.map(shellQuote).join(' ')}`;
}

/** Returns the package and ssh options as command-line arguments, with absolute paths. */
export function sshFlagArgs(flags: CliOptions<'install' | 'apply'>): string[] {
  return [
    ...flags.packages.flatMap((file) => ['--package', resolve(file)]),
    ...flags.hosts.flatMap((host) => ['--host', host]),
    ...flags.sshOptions.flatMap((option) => ['--ssh-option', option]),
    ...(flags.user === undefined ? [] : ['--user', flags.user]),
    ...(flags.sshConfig === undefined ? [] : ['--ssh-config', resolve(flags.sshConfig)]),
  ];
}

async function sourceOf({
  packages,
  repository,
}: CliOptions<'install'>): Promise<DesiredHostState['source']> {
  const files = repository ? [] : await readAgentPackages(packages);
  if (repository ? packages.length > 0 : files.length === 0) {
    throw new Failure({
      exit: 'usage',
      what: repository
        ? '--package and --repo are mutually exclusive'
        : 'this coordinator contains no agent package, so either --package or --repo is required',
      next: `${coordinator()} install --package FILE.deb --package FILE.rpm, or use --repo if the hosts have a repository that provides etcd-agent`,
    });
  }
  return repository ? { kind: 'repository' } : { kind: 'files', files };
}

function manual(
  targets: readonly InstallTarget[],
  source: DesiredHostState['source'],
  replacesCoordinator: boolean,
  enrolled: ReadonlyMap<string, unknown>,
): CommandView {
  const text = manualInstallInstructions(
    targets.map(({ nodeAddress }) => nodeAddress),
    source,
    replacesCoordinator,
    enrolled,
  );
  return {
    document: {
      kind: 'InstallManual',
      nodes: targets.map(({ nodeAddress }) => nodeAddress.name),
      commands: text,
    },
    table: text,
    notes: [
      nextStep(
        `run these commands on the hosts, then on this machine: ${coordinator()} ${replacesCoordinator ? 'adopt take' : 'check'}`,
      ),
    ],
  };
}
