/** From a topology to a cluster, and what the cluster says of itself. */
import {
  command,
  context,
  duration,
  program,
  runAndRenew,
  runCommand,
  soakMsDefault,
  wholeNumber,
} from './program.js';

/** Long enough to walk to the host, short enough that a forgotten file is worth nothing. */
const tokenMsDefault = 24 * 60 * 60 * 1000;

export function clusterCommands(): void {
  command(program, 'template', 'print a commented topology file to start from')
    .option('--schema', 'print its JSON schema instead, for editors')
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
  command(program, 'token <node>', 'create a one-time join token for the agent of a node')
    .option('--ttl <duration>', 'lifetime of the token, such as 30m or 24h', duration, tokenMsDefault)
    .option('--replace', 'for a reinstalled host: its new agent replaces the former member')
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
    .option('--dry-run', 'print the plan, change nothing')
    .option('-y, --yes', 'do not ask')
    .option('--reset', 'abandon an unfinished bootstrap, move its data directories aside and begin anew')
    .option('--timeout <duration>', 'time limit for the members to become healthy', duration, 120_000)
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
  command(program, 'topology', 'print the topology in force, to be edited and applied').action(() =>
    runCommand(async () => (await import('../commands/topology.js')).topology(await context())),
  );
  command(
    program,
    'apply',
    'apply a changed topology; restarts members one at a time where etcd settings change',
  )
    .requiredOption('-f, --file <file>', 'edited topology file')
    .option('--dry-run', 'print the differences, change nothing')
    .option('--exit-code', 'with --dry-run: exit with 8 when there is something to do')
    .option('--no-restart', 'change the settings, but leave the restart to coordinator restart --pending')
    .option('--canary <node>', 'restart this member first, then watch the cluster before the next')
    .option('--soak <duration>', 'how long to watch after the canary, such as 10m', duration, soakMsDefault)
    .option('--remove <nodes...>', 'nodes that the file leaves out and that leave the cluster for good', [])
    .option('-y, --yes', 'do not ask before members are restarted or removed')
    .option('--confirm <name>', 'name of the cluster, for scripts that change addresses without a quorum')
    .action((options: ApplyOptions) =>
      runAndRenew(
        async (given) =>
          (await import('../commands/apply.js')).apply(given, {
            file: options.file,
            dryRun: options.dryRun === true,
            exitCode: options.exitCode === true,
            yes: options.yes === true,
            confirm: options.confirm,
            noRestart: !options.restart,
            canary: options.canary,
            soakMs: options.soak,
            remove: options.remove,
          }),
        options.dryRun,
      ),
    );
  command(program, 'status', 'show cluster health, members, agents and certificates').action(() =>
    runCommand(async () => (await import('../commands/status.js')).status(await context())),
  );
  command(program, 'health', 'show the health of every endpoint, as etcdctl endpoint health does').action(
    () => runCommand(async () => (await import('../commands/members.js')).health(await context())),
  );
  command(program, 'env', 'print environment variables for etcdctl').action(() =>
    runCommand(async () => (await import('../commands/env.js')).env(await context())),
  );
}

function installCommand(): void {
  const several = (value: string, before: readonly string[]) => [...before, value];
  command(program, 'install [nodes...]', 'install etcd-agent on hosts over ssh (default: all nodes)')
    .option('--package <file>', '.deb or .rpm of etcd-agent; give one of each for mixed hosts', several, [])
    .option('--repo', 'install from a package repository configured on the hosts')
    .option('--user <name>', 'account on the hosts; other than root it needs sudo without a password')
    .option('--host <node=host>', 'ssh destination of a node, if not its address', several, [])
    .option('--ssh-option <key=value>', 'option for ssh and scp, as with -o', several, [])
    .option('--ssh-config <file>', 'configuration file for ssh and scp, as with -F')
    .option('--parallel <n>', 'number of hosts at a time', wholeNumber, 10)
    .option('--dry-run', 'print the commands for each host, change nothing')
    .option('--manual', 'print the commands to run on each host by hand, without ssh')
    .addHelpText('after', installHelp)
    .action((nodes: string[], options: InstallOptions) =>
      runCommand(async () =>
        (await import('../commands/install.js')).install(await context(), nodes, {
          packages: options.package,
          repository: options.repo === true,
          hosts: options.host,
          user: options.user,
          sshOptions: options.sshOption,
          sshConfig: options.sshConfig,
          parallel: Math.max(1, options.parallel),
          dryRun: options.dryRun === true,
          manual: options.manual === true,
        }),
      ),
    );
}

interface ApplyOptions {
  readonly confirm?: string;
  readonly file: string;
  readonly dryRun?: boolean;
  readonly exitCode?: boolean;
  readonly yes?: boolean;
  readonly restart: boolean;
  readonly canary?: string;
  readonly soak: number;
  readonly remove: readonly string[];
}

interface InstallOptions {
  readonly package: string[];
  readonly repo?: boolean;
  readonly user?: string;
  readonly host: string[];
  readonly sshOption: string[];
  readonly sshConfig?: string;
  readonly parallel: number;
  readonly dryRun?: boolean;
  readonly manual?: boolean;
}

const installHelp = `
Run it again after any failure or interruption: it continues where it stopped. Nothing is asked, neither passwords nor
passphrases nor about host keys: ssh to a host once by hand, ssh-add, and let the account use sudo without a password.
Without ssh, on every host as root, with the package there:
  apt-get install -y ./etcd-agent_*.deb       (or dnf install -y --disablerepo='*' ./etcd-agent-*.rpm)
  etcd-agent enrol --token-file -             (paste what coordinator token NODE prints here, Enter, Ctrl-D)
  systemctl enable --now etcd-agent`;
