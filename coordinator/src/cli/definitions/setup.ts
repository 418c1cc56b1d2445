/** The commands that set up a cluster and apply its topology. */
import { defineCommand, defineParentCommand, defineSubcommand, manualStagesHelpGroup } from './define.js';
import {
  type CliParameter,
  excludedByFlags,
  flagOption,
  listOption,
  parsedOption,
  positionalArgument,
  stringOption,
} from './parameters.js';
import {
  canaryOptions,
  confirmOption,
  disconnectClientsFlag,
  dryRunFlag,
  parseDurationOption,
  parseWholeNumber,
  timeoutOption,
  yesFlag,
  yesWithConfirmFlag,
} from './shared-options.js';

/** Gives an operator time to deliver a join token manually, while limiting the risk from a forgotten token file. */
const tokenMsDefault = 24 * 60 * 60 * 1000;

export const packageOptionHelp =
  "etcd-agent .deb or .rpm file, for hosts that the agent in the coordinator's package does not fit";

export function sshOptions(
  wrap: <Value>(option: CliParameter<Value>) => CliParameter<Value> = (option) => option,
) {
  const hostCount = (value: string) => Math.max(1, parseWholeNumber(value));
  return {
    user: wrap(stringOption('--user <name>', 'ssh user; must be root or have passwordless sudo')),
    hosts: wrap(
      listOption('--host <node=host>', 'ssh destination for a node, if different from its address'),
    ),
    sshOptions: wrap(listOption('--ssh-option <key=value>', 'option for ssh, as with -o')),
    sshConfig: wrap(stringOption('--ssh-config <file>', 'configuration file for ssh, as with -F')),
    parallel: wrap(
      parsedOption('--parallel <n>', 'number of hosts to set up in parallel', hostCount).default(10),
    ),
  };
}

function whileConverging<Value>(option: CliParameter<Value>): CliParameter<Value> {
  return excludedByFlags(['converge', 'restart'], option);
}

export const setupCommands = {
  template: defineCommand({
    group: 'Set up',
    summary: 'print a topology file for a new cluster',
    options: {
      addresses: positionalArgument('[addresses...]'),
      name: stringOption(
        '--name <name>',
        'cluster name, which cannot be changed later (default: etcd-cluster)',
      ),
      application: stringOption(
        '--for <application>',
        'use the settings that this application needs',
      ).choices(['patroni', 'kubernetes'], { 'kube-apiserver': 'kubernetes' }),
      schema: flagOption('--schema', 'print the JSON schema instead, for use in editors'),
    },
    details: `
Each address is an IP address, a DNS name or NAME=ADDRESS. Separate them with spaces or commas. No host is contacted.
Without addresses, the command prints an annotated example to edit.`,
    examples: [
      'template 10.0.0.1 10.0.0.2 10.0.0.3 --name prod --for patroni > cluster.yaml',
      'template --schema > cluster.schema.json',
    ],
    ignoresStateFlag: true,
    skipsStateBackup: true,
  }),
  init: defineCommand({
    group: manualStagesHelpGroup,
    summary: 'create the CAs and the state directory from a topology file',
    options: { file: stringOption('-f, --file <file>', 'topology file').required() },
    createsState: true,
    examples: ['init -f cluster.yaml', '--state ./state init -f cluster.yaml'],
  }),
  install: defineCommand({
    group: manualStagesHelpGroup,
    summary: 'install etcd-agent on hosts over ssh (default: all nodes)',
    options: {
      nodes: positionalArgument('[nodes...]'),
      packages: listOption('--package <file>', packageOptionHelp),
      repository: flagOption('--repo', 'install from a package repository configured on the hosts'),
      ...sshOptions(),
      dryRun: dryRunFlag('print the commands for each host without making changes'),
      manual: flagOption('--manual', 'print commands to run manually on each host instead of using ssh'),
      replacesCoordinator: flagOption(
        '--replace-coordinator',
        'enrol agents that belong to a coordinator whose state is lost',
      ),
    },
    details: `
If the installation fails or is interrupted, run it again to resume. It never prompts for passwords, passphrases or host
keys, so first connect to each host once with ssh, load your key with ssh-add, and set up passwordless sudo.
To install without ssh, copy the package to each host and run as root:
  apt-get install -y ./etcd-agent_*.deb       (or dnf install -y --disablerepo='*' ./etcd-agent-*.rpm)
  etcd-agent enrol --token-file -             (paste the output of coordinator token NODE, then press Enter and Ctrl-D)
  systemctl enable --now etcd-agent`,
    examples: ['install', 'install --repo --user ops etcd2'],
  }),
  token: defineCommand({
    group: manualStagesHelpGroup,
    summary: "create a one-time join token for a node's agent",
    options: {
      node: positionalArgument('<node>'),
      lifeMs: parsedOption(
        '--ttl <duration>',
        'token lifetime, such as 30m or 24h',
        parseDurationOption,
      ).default(tokenMsDefault),
      replace: flagOption('--replace', 'let a reinstalled host replace its previous member'),
    },
    examples: ['token etcd0', 'token etcd0 --replace --ttl 30m'],
  }),
  etcd: defineParentCommand({ group: manualStagesHelpGroup, summary: 'install etcd on the hosts' }),
  'etcd install': defineSubcommand({
    summary: 'install etcd as configured in etcd.install on hosts that lack it, without starting it',
    options: {
      nodes: positionalArgument('[nodes...]'),
      dryRun: dryRunFlag('print the plan for each host without making changes'),
      file: stringOption(
        '--file <file>',
        'a copy of the archive that etcd.install names, which a state import lacks',
      ),
    },
    examples: ['etcd install --dry-run', 'etcd install etcd2'],
  }),
  check: defineCommand({
    group: 'Set up',
    summary: 'run preflight checks on every node',
    options: { verbose: flagOption('-v, --verbose', 'also list the checks that passed') },
    examples: ['check', 'check -o json'],
  }),
  bootstrap: defineCommand({
    group: manualStagesHelpGroup,
    summary: 'create the cluster, or resume an interrupted bootstrap',
    options: {
      dryRun: dryRunFlag('print the plan without making changes'),
      yes: yesFlag,
      reset: flagOption(
        '--reset',
        'abandon an unfinished bootstrap, move its data directories aside and start over',
      ),
      timeoutMs: timeoutOption('how long to wait for the members to become healthy', 120_000),
      disconnectClients: disconnectClientsFlag,
    },
    examples: ['bootstrap --dry-run', 'bootstrap --yes'],
    renewsCertificates: (options) => !options.dryRun,
  }),
  topology: defineCommand({
    group: 'Set up',
    summary: 'print the current topology',
    options: {},
    examples: ['topology > cluster.yaml', 'topology -o json'],
  }),
  apply: defineCommand({
    group: 'Set up',
    summary: 'create or change the cluster to match a topology file',
    createsState: true,
    resumesOutage: true,
    options: {
      file: stringOption('-f, --file <file>', 'topology file, which also selects the cluster').required(),
      dryRun: dryRunFlag('print the differences without making changes'),
      exitCode: flagOption('--exit-code', 'with --dry-run, exit with code 8 if changes are pending'),
      noRestart: flagOption(
        '--no-restart',
        'like --no-converge, and restart later with coordinator restart --pending',
      ),
      ...canaryOptions('restart'),
      remove: listOption(
        '--remove <nodes...>',
        'permanently remove these nodes, which must no longer be listed in the topology file',
      ),
      disconnectClients: disconnectClientsFlag,
      yes: flagOption('-y, --yes', 'restart or remove members without asking for confirmation'),
      confirm: stringOption(
        '--confirm <name>',
        'cluster name; required with --yes to replace a lost host, or to change addresses without a quorum',
      ),
      converge: excludedByFlags(
        ['restart'],
        flagOption('--converge', 'run every necessary stage under one plan (the default)'),
      ),
      noConverge: flagOption(
        '--no-converge',
        'only store the topology and reconfigure the members, as one of the manual stages',
      ),
      packages: whileConverging(listOption('--package <files...>', packageOptionHelp)),
      recoveryFile: whileConverging(
        stringOption(
          '--recovery-file <file>',
          'write the key to the backups here instead of the default place; an existing key is kept',
        ),
      ),
      ...sshOptions(whileConverging),
    },
    examples: ['apply -f cluster.yaml', 'apply -f cluster.yaml --dry-run'],
    // A converging run renews them itself, because its result reports whether anything changed.
    renewsCertificates: (options) => !options.dryRun && (options.noConverge || options.noRestart),
  }),
  destroy: defineCommand({
    group: 'Set up',
    summary: 'stop the cluster permanently and free its hosts, without deleting any data',
    options: {
      disconnectClients: disconnectClientsFlag,
      dryRun: dryRunFlag('print the plan without making changes'),
      yes: yesWithConfirmFlag,
      confirm: confirmOption,
    },
    details: `
The data, the snapshots and the state directory are moved aside, and the agents are un-enrolled. You can then create a
new cluster on the same hosts. If a host is unreachable, the command continues without it, and exits with code 3.`,
    examples: ['destroy --dry-run', 'destroy --yes --confirm trial'],
    skipsStateBackup: true,
  }),
  env: defineCommand({
    group: 'Set up',
    summary: 'print environment variables for etcdctl',
    // Shell profiles run this command, so it must not wait for an agent.
    skipsStateBackup: true,
    options: {},
    examples: ['env', 'env -o json'],
  }),
};
