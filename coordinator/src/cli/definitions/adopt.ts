/** The commands for clusters that this coordinator did not create. */
import { defineParentCommand, defineSubcommand } from './define.js';
import { flagOption, positionalArgument, stringOption } from './parameters.js';
import {
  disconnectClientsFlag,
  dryRunFlag,
  foreignClusterOptions,
  snapshotPathOption,
  timeoutOption,
  yesFlag,
} from './shared-options.js';

export const adoptCommands = {
  adopt: defineParentCommand({
    group: 'Inspect',
    summary: 'inspect or take over an etcd cluster that was built without this tool',
  }),
  'adopt inspect': defineSubcommand({
    summary: 'audit any etcd cluster without changing it; with agents, also its hosts',
    options: {
      ...foreignClusterOptions,
      write: stringOption('--write <file>', 'write a topology that describes the cluster'),
      force: flagOption('--force', 'replace the --write file if it exists'),
      timeoutMs: timeoutOption('how long to wait for each response from etcd', 10_000),
    },
    examples: ['adopt inspect --endpoints http://10.0.0.1:2379', 'adopt inspect --write cluster.yaml'],
  }),
  'adopt take': defineSubcommand({
    summary: 'restart the members under the agents, keeping data, certificates and URLs',
    options: {
      node: positionalArgument('[node]', 'take only this node'),
      ...foreignClusterOptions,
      write: stringOption('--write <file>', 'where to write the derived topology').default(
        'cluster.adopted.yaml',
      ),
      snapshot: snapshotPathOption,
      drop: stringOption('--drop <options>', 'comma-separated etcd options that may be lost or changed'),
      allowDowntime: flagOption(
        '--allow-downtime',
        'accept an outage in a cluster of fewer than three members',
      ),
      disconnectClients: disconnectClientsFlag,
      dryRun: dryRunFlag('check the hosts, test the settings and print the plan without changing etcd'),
      yes: yesFlag,
    },
    details: `
The connection options are those that work with the cluster today; the endpoints default to the topology's nodes. A
verified snapshot is saved first. To resume after an interruption, run the same command again.`,
    examples: [
      'adopt take --dry-run',
      'adopt take etcd1 --cacert ca.pem --cert client.pem --key client-key.pem',
    ],
  }),
  'adopt undo': defineSubcommand({
    summary: 'restore the units and configuration from before adopt take',
    options: {
      node: positionalArgument('[node]', 'restore only this node'),
      ...foreignClusterOptions,
      allowDowntime: flagOption('--allow-downtime', 'restart members even if that interrupts the cluster'),
      disconnectClients: disconnectClientsFlag,
      dryRun: dryRunFlag('print the plan without changing anything'),
      yes: yesFlag,
    },
    examples: ['adopt undo --dry-run', 'adopt undo etcd1 --yes'],
  }),
  'adopt finish': defineSubcommand({
    summary: 'make the adoption permanent and allow all commands',
    options: { dryRun: dryRunFlag('print the plan without changing anything'), yes: yesFlag },
    examples: ['adopt finish --dry-run', 'adopt finish --yes'],
  }),
};
