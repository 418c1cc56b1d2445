/** Defines how commands are grouped and ordered in the help output. Also provides two examples for each command. */
import type { Command } from 'commander';

const groups = {
  'Set up:': [
    'template',
    'init',
    'install',
    'token',
    'etcd',
    'check',
    'bootstrap',
    'topology',
    'apply',
    'env',
  ],
  'Inspect:': [
    'status',
    'ui',
    'health',
    'explain',
    'events',
    'monitoring',
    'audit',
    'webhook',
    'support-bundle',
    'adopt',
  ],
  'Repair:': ['heal', 'member', 'node', 'recover', 'rebuild'],
  'Back up and restore:': ['snapshot', 'backup', 'restore', 'migrate', 'state'],
  'Maintain:': ['certs', 'auth', 'restart', 'upgrade', 'data', 'compact', 'defrag', 'quota', 'alarm'],
  'Experiment:': ['playground'],
} as const;

/** Two usage examples for each command, keyed by the full command name. The program name is omitted. */
export const examples: Readonly<Record<string, readonly [string, string]>> = {
  template: ['template > cluster.yaml', 'template --schema > cluster.schema.json'],
  init: ['init -f cluster.yaml', '--state ./state init -f cluster.yaml'],
  token: ['token etcd0', 'token etcd0 --replace --ttl 30m'],
  install: ['install --package ./etcd-agent_0.2.0-1_amd64.deb', 'install --repo --user ops etcd2'],
  check: ['check', 'check -o json'],
  bootstrap: ['bootstrap --dry-run', 'bootstrap --yes'],
  topology: ['topology > cluster.yaml', 'topology -o json'],
  apply: ['apply -f cluster.yaml --dry-run', 'apply -f cluster.yaml --converge --package FILE'],
  status: ['status --watch', 'status -o json'],
  ui: ['ui', 'ui --port 8400'],
  health: ['health', 'health -o json'],
  env: ['env', 'env -o json'],
  'etcd install': ['etcd install --dry-run', 'etcd install etcd2'],
  'member list': ['member list', 'member list -o json'],
  'member remove': ['member remove etcd2 --dry-run', 'member remove etcd2 --yes'],
  'member replace': ['member replace etcd2 --dry-run', 'member replace etcd2 --timeout 30m'],
  'member move-leader': ['member move-leader etcd1 --dry-run', 'member move-leader etcd1'],
  explain: ['explain etcd1', 'explain etcd1 -o json'],
  'node accept-disk': ['node accept-disk etcd1', 'node accept-disk etcd1 -o json'],
  'heal status': ['heal status', 'heal status -o json'],
  'heal pause': ['heal pause --for 2h --reason "switch replaced"', 'heal pause --for 30m --reason tests'],
  'heal resume': ['heal resume', 'heal resume -o json'],
  events: ['events --since 1h', 'events --follow --node etcd1'],
  'monitoring export': [
    'monitoring export etcd-prod',
    'monitoring export etcd-prod --path /etc/prometheus/etcd-prod',
  ],
  'support-bundle': ['support-bundle', 'support-bundle /tmp/report.tar.gz'],
  'adopt inspect': ['adopt inspect --endpoints http://10.0.0.1:2379', 'adopt inspect --write cluster.yaml'],
  'adopt take': [
    'adopt take --dry-run',
    'adopt take etcd1 --cacert ca.pem --cert client.pem --key client-key.pem',
  ],
  'adopt undo': ['adopt undo --dry-run', 'adopt undo etcd1 --yes'],
  'adopt finish': ['adopt finish --dry-run', 'adopt finish --yes'],
  'snapshot save': ['snapshot save --verify', 'snapshot save backup.db --from etcd2'],
  'snapshot fetch': ['snapshot fetch --to /srv/backup', 'snapshot fetch --to /srv/backup --keep 30'],
  'snapshot upload': ['snapshot upload', 'snapshot upload --from etcd2'],
  'snapshot list': ['snapshot list', 'snapshot list -o json'],
  'snapshot verify': ['snapshot verify backup.db', 'snapshot verify backup.db --on etcd1'],
  'snapshot prune': ['snapshot prune --dry-run', 'snapshot prune --keep 20 --yes'],
  restore: ['restore backup.db --dry-run', 'restore backup.db --yes --confirm prod'],
  'restore undo': ['restore undo --dry-run', 'restore undo --yes --confirm prod'],
  migrate: [
    'migrate --endpoints http://10.0.0.5:2379 --dry-run',
    'migrate --endpoints https://10.0.0.5:2379 --cacert ca.pem --cert etcd.pem --key etcd-key.pem',
  ],
  'data list': ['data list', 'data list /registry --depth 2'],
  'data get': ['data get /registry/namespaces/default', 'data get mykey -o json'],
  'data delete': ['data delete /registry/events/ --dry-run', 'data delete --preset openshift'],
  'data restore': ['data restore /app/ --revision 70 --dry-run', 'data restore /app/ --from backup.db'],
  compact: ['compact', 'compact --keep 10000 --yes'],
  defrag: ['defrag --dry-run', 'defrag etcd1'],
  'certs check': ['certs check', 'certs check -o json'],
  'certs renew': ['certs renew --due', 'certs renew etcd1'],
  'certs client': ['certs client patroni --for patroni', 'certs client app --csr app.csr --out ./app'],
  'certs list': ['certs list', 'certs list -o json'],
  'certs revoke': ['certs revoke app', 'certs revoke --operator --dry-run'],
  'certs rotate-ca': ['certs rotate-ca --dry-run', 'certs rotate-ca --finish'],
  'auth status': ['auth status', 'auth status -o json'],
  'auth enable': ['auth enable --dry-run', 'auth enable --yes'],
  'auth disable': ['auth disable', 'auth disable --yes'],
  restart: ['restart --pending', 'restart --canary etcd2 --soak 30m'],
  upgrade: ['upgrade --dry-run', 'upgrade --canary etcd2 --soak 1h'],
  'alarm list': ['alarm list', 'alarm list -o json'],
  'alarm disarm': ['alarm disarm', 'alarm disarm nospace'],
  quota: ['quota', 'quota -o json'],
  'quota set': ['quota set 8GiB', 'quota set 4GiB --yes'],
  recover: ['recover --dry-run', 'recover --give-up etcd1 etcd2'],
  'state export': ['state export coordinator.state', 'state export coordinator.state --passphrase-file pass'],
  'state refresh': ['state refresh --dry-run', 'state refresh'],
  'state import': [
    'state import coordinator.state',
    'state import s3:latest --recovery-file prod.recovery --credentials-file s3.ini',
  ],
  'backup init': [
    'backup init --recovery-file prod.recovery -f cluster.yaml',
    'backup init --rotate --recovery-file prod-2.recovery',
  ],
  'backup state': ['backup state', 'backup state -o json'],
  'backup verify': [
    'backup verify --recovery-file prod.recovery',
    'backup verify --recovery-file prod.recovery --credentials-file s3.ini',
  ],
  rebuild: ['rebuild --dry-run', 'rebuild --yes --confirm prod'],
  'webhook test': ['webhook test', 'webhook test -o json'],
  'audit list': ['audit list', 'audit list --action restore --since 24h'],
  'audit show': ['audit show 3f2a', 'audit show 3f2a -o json'],
  'playground up': ['playground up', 'playground up --nodes 5 --detach'],
  'playground status': ['playground status', 'playground status -o json'],
  'playground break': ['playground break leader --wipe', 'playground break etcd1 --hang --no-follow'],
  'playground down': ['playground down', 'playground down --keep'],
  'playground demo': ['playground demo', 'playground demo --nodes 5'],
};

/**
 * Groups and sorts the commands in the help output and adds their examples. Call this once, after all commands are
 * registered.
 */
export function arrangeHelp(program: Command): void {
  const order = Object.values(groups).flat() as readonly string[];
  for (const [heading, names] of Object.entries(groups))
    for (const each of program.commands)
      if ((names as readonly string[]).includes(each.name())) each.helpGroup(heading);
  (program.commands as Command[]).sort((a, b) => order.indexOf(a.name()) - order.indexOf(b.name()));
  // Heading for Commander's built-in `help` command.
  program.commandsGroup('Help:');
  for (const each of program.commands) addExamples(program, each, each.name());
}

function addExamples(program: Command, command: Command, words: string): void {
  const lines = examples[words]?.map((example) => `  ${program.name()} ${example}`);
  if (lines !== undefined) command.addHelpText('after', ['', 'Examples:', ...lines].join('\n'));
  for (const each of command.commands) addExamples(program, each, `${words} ${each.name()}`);
}
