/** Registers the commands that set up a cluster, apply its topology and show its status. */
import { type Command, Option } from 'commander';
import {
  command,
  context,
  duration,
  outputFormat,
  program,
  runAndRenew,
  runCommand,
  soakMsDefault,
  wholeNumber,
} from './program.js';

/**
 * The default lifetime of a join token. It gives an operator time to deliver the token manually, while limiting the
 * risk from a forgotten token file.
 */
const tokenMsDefault = 24 * 60 * 60 * 1000;

export function clusterCommands(): void {
  command(program, 'template', 'print a commented topology file to start from')
    .option('--schema', 'print the JSON schema instead, for use in editors')
    .action((options: { schema?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/template.js')).template({ schema: options.schema === true }),
      ),
    );
  command(program, 'init', 'create the CAs and the state directory from a topology file')
    .requiredOption('-f, --file <file>', 'topology file')
    .action((options: { file: string }) =>
      runCommand(async () => (await import('../commands/init.js')).init(await context(), options.file)),
    );
  command(program, 'token <node>', "create a one-time join token for a node's agent")
    .option('--ttl <duration>', 'token lifetime, such as 30m or 24h', duration, tokenMsDefault)
    .option('--replace', 'let a reinstalled host replace its previous member')
    .action((node: string, options: { ttl: number; replace?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/token.js')).token(await context(), node, {
          lifeMs: options.ttl,
          replace: options.replace === true,
        }),
      ),
    );
  installCommand();
  command(program, 'check', 'run preflight checks on every node').action(() =>
    runCommand(async () => (await import('../commands/check.js')).check(await context())),
  );
  command(program, 'bootstrap', 'create the cluster, or resume an interrupted bootstrap')
    .option('--dry-run', 'print the plan without making changes')
    .option('-y, --yes', 'skip the confirmation prompt')
    .option('--reset', 'abandon an unfinished bootstrap, move its data directories aside and start over')
    .option('--timeout <duration>', 'how long to wait for the members to become healthy', duration, 120_000)
    .action((options: { dryRun?: boolean; yes?: boolean; reset?: boolean; timeout: number }) =>
      runAndRenew(
        async (given) =>
          (await import('../commands/bootstrap.js')).bootstrapCommand(given, {
            dryRun: options.dryRun === true,
            yes: options.yes === true,
            reset: options.reset === true,
            timeoutMs: options.timeout,
          }),
        options.dryRun,
      ),
    );
  command(program, 'topology', 'print the current topology').action(() =>
    runCommand(async () => (await import('../commands/topology.js')).topology(await context())),
  );
  applyCommand();
  command(program, 'status', 'show cluster health, members, agents and certificates')
    .option('-w, --watch', 'keep the status current until interrupted; in a pipe, print only changes')
    .action(({ watch }: { watch?: boolean }) =>
      watch === true
        ? runCommand(
            async () =>
              (await import('../commands/status-watch.js')).watchStatus(await context(), outputFormat()),
            'own',
          )
        : runCommand(async () => (await import('../commands/status.js')).status(await context())),
    );
  command(program, 'health', 'check every endpoint, like etcdctl endpoint health').action(() =>
    runCommand(async () => (await import('../commands/members.js')).health(await context())),
  );
  command(program, 'env', 'print environment variables for etcdctl').action(() =>
    runCommand(async () => (await import('../commands/env.js')).env(await context())),
  );
}

function applyCommand(): void {
  const apply = command(
    program,
    'apply',
    'apply topology changes, with a rolling restart if etcd settings change',
  )
    .requiredOption('-f, --file <file>', 'edited topology file')
    .option('--dry-run', 'print the differences without making changes')
    .option('--exit-code', 'with --dry-run, exit with code 8 if changes are pending')
    .option('--no-restart', 'update the settings now and restart later with coordinator restart --pending')
    .option('--canary <node>', 'restart this member first, then monitor the cluster before continuing')
    .option(
      '--soak <duration>',
      'how long to monitor the cluster after restarting the canary, such as 10m',
      duration,
      soakMsDefault,
    )
    .option(
      '--remove <nodes...>',
      'permanently remove these nodes, which must no longer be listed in the topology file',
      [],
    )
    .option('--disconnect-clients', 'close http client ports even if applications are connected to them')
    .option('-y, --yes', 'restart or remove members without asking for confirmation')
    .option('--confirm <name>', 'cluster name; required with --yes to change addresses without a quorum')
    .addOption(
      new Option(
        '--converge',
        'also create the cluster, install agents, add nodes and upgrade etcd as needed, under one plan',
      ).conflicts('restart'),
    );
  const ownOptions = apply.options.length;
  sshOptions(apply.option('--package <files...>', packageHelp, several, []));
  const convergeOnly = apply.options.slice(ownOptions);
  for (const option of convergeOnly) option.description = `with --converge: ${option.description}`;
  apply.action((options: ApplyOptions) => {
    const flags = {
      file: options.file,
      dryRun: options.dryRun === true,
      exitCode: options.exitCode === true,
      yes: options.yes === true,
      confirm: options.confirm,
      noRestart: !options.restart,
      disconnectClients: options.disconnectClients === true,
      canary: options.canary,
      soakMs: options.soak,
      remove: options.remove,
    };
    if (options.converge === true)
      return runCommand(async () =>
        (await import('../commands/converge.js')).converge(await context(), {
          ...flags,
          ...sshFlags(options),
        }),
      );
    const stray = convergeOnly.find((option) => apply.getOptionValueSource(option.attributeName()) === 'cli');
    if (stray !== undefined) apply.error(`error: option '${stray.flags}' requires --converge`);
    return runAndRenew(
      async (given) => (await import('../commands/apply.js')).apply(given, flags),
      options.dryRun,
    );
  });
}

const several = (value: string, before: readonly string[]) => [...before, value];
const packageHelp =
  'etcd-agent .deb or .rpm file; if several are given, each host gets the newest one that fits';

function sshOptions(parent: Command): Command {
  return parent
    .option('--user <name>', 'ssh user; must be root or have passwordless sudo')
    .option('--host <node=host>', 'ssh destination for a node, if different from its address', several, [])
    .option('--ssh-option <key=value>', 'option for ssh and scp, as with -o', several, [])
    .option('--ssh-config <file>', 'configuration file for ssh and scp, as with -F')
    .option('--parallel <n>', 'number of hosts to set up in parallel', wholeNumber, 10);
}

function sshFlags(options: SshOptions) {
  return {
    packages: options.package,
    hosts: options.host,
    user: options.user,
    sshOptions: options.sshOption,
    sshConfig: options.sshConfig,
    parallel: Math.max(1, options.parallel),
  };
}

function installCommand(): void {
  const install = command(
    program,
    'install [nodes...]',
    'install etcd-agent on hosts over ssh (default: all nodes)',
  )
    .option('--package <file>', packageHelp, several, [])
    .option('--repo', 'install from a package repository configured on the hosts');
  sshOptions(install)
    .option('--dry-run', 'print the commands for each host without making changes')
    .option('--manual', 'print commands to run manually on each host instead of using ssh')
    .option('--replace-coordinator', 'enrol agents that belong to a coordinator whose state is lost')
    .addHelpText('after', installHelp)
    .action((nodes: string[], options: InstallOptions) =>
      runCommand(async () =>
        (await import('../commands/install.js')).install(
          await context(),
          nodes.filter((word) => !isPackageFile(word)),
          {
            ...sshFlags(options),
            packages: [...options.package, ...nodes.filter(isPackageFile)],
            repository: options.repo === true,
            dryRun: options.dryRun === true,
            manual: options.manual === true,
            replacesCoordinator: options.replaceCoordinator === true,
          },
        ),
      ),
    );
}

interface ApplyOptions extends SshOptions {
  readonly converge?: boolean;
  readonly confirm?: string;
  readonly file: string;
  readonly dryRun?: boolean;
  readonly exitCode?: boolean;
  readonly yes?: boolean;
  readonly restart: boolean;
  readonly disconnectClients?: boolean;
  readonly canary?: string;
  readonly soak: number;
  readonly remove: readonly string[];
}

interface SshOptions {
  readonly package: string[];
  readonly user?: string;
  readonly host: string[];
  readonly sshOption: string[];
  readonly sshConfig?: string;
  readonly parallel: number;
}

interface InstallOptions extends SshOptions {
  readonly repo?: boolean;
  readonly dryRun?: boolean;
  readonly manual?: boolean;
  readonly replaceCoordinator?: boolean;
}

const installHelp = `
If the installation fails or is interrupted, run it again to resume. It never prompts for passwords, passphrases or host
keys, so first connect to each host once with ssh, load your key with ssh-add, and set up passwordless sudo.
To install without ssh, copy the package to each host and run as root:
  apt-get install -y ./etcd-agent_*.deb       (or dnf install -y --disablerepo='*' ./etcd-agent-*.rpm)
  etcd-agent enrol --token-file -             (paste the output of coordinator token NODE, then press Enter and Ctrl-D)
  systemctl enable --now etcd-agent`;

/** The shell expands `--package *.deb` to several words, and all but the first arrive as node names. */
function isPackageFile(word: string): boolean {
  return /(^|\/)etcd-agent[-_][^/]*\.(deb|rpm)$/.test(word);
}
