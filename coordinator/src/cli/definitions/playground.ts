/** The commands that run a local cluster. */
import { defineParentCommand, defineSubcommand } from './define.js';
import { flagOption, flagSet, parsedOption, positionalArgument, stringOption } from './parameters.js';
import { outputFormatOption, parseWholeNumber, timeoutOption } from './shared-options.js';

const nodes = parsedOption('--nodes <n>', 'number of nodes', parseWholeNumber).default(3);
const dir = stringOption('--dir <dir>', 'playground directory');
const etcd = stringOption('--etcd <path>', 'etcd binary (default: ETCD_BIN, or etcd on the PATH)');

export const playgroundCommands = {
  playground: defineParentCommand({
    group: 'Experiment',
    summary: 'run a local test cluster with real agents and etcd',
    ignoresStateFlag: true,
  }),
  'playground up': defineSubcommand({
    summary: 'create a playground, or start a stopped one',
    options: {
      nodes,
      dir: stringOption('--dir <dir>', 'playground directory (default: under ~/.local/state)'),
      etcd,
      detach: flagOption('--detach', 'run in the background once the cluster is healthy'),
      format: outputFormatOption,
    },
    examples: ['playground up', 'playground up --nodes 5 --detach'],
    handlesSignals: () => true,
  }),
  'playground status': defineSubcommand({
    summary: "show the playground's status",
    options: { dir },
    examples: ['playground status', 'playground status -o json'],
  }),
  'playground break': defineSubcommand({
    summary: 'inject a fault and watch the repair; NODE is a node name, leader or follower',
    options: {
      node: positionalArgument('<node>'),
      faults: flagSet({
        kill: 'kill etcd with SIGKILL',
        hang: 'suspend etcd with SIGSTOP',
        wipe: 'kill etcd and delete its data',
        corrupt: 'kill etcd and corrupt its WAL',
        remove: 'remove the member from the cluster',
      }),
      noFollow: flagOption('--no-follow', 'return immediately instead of watching the repair'),
      timeoutMs: timeoutOption('stop watching after this time', 120_000),
      dir,
    },
    examples: ['playground break leader --wipe', 'playground break etcd1 --hang --no-follow'],
    skipsStateBackup: true,
    handlesSignals: () => true,
  }),
  'playground down': defineSubcommand({
    summary: 'stop the playground and remove its directory',
    options: {
      dir,
      keep: flagOption('--keep', 'keep the directory so that playground up can reuse the data'),
    },
    examples: ['playground down', 'playground down --keep'],
  }),
  'playground demo': defineSubcommand({
    summary: 'create a cluster, wipe a member under load, verify the repair and undo a delete',
    options: { nodes, etcd, format: outputFormatOption },
    examples: ['playground demo', 'playground demo --nodes 5'],
    handlesSignals: () => true,
  }),
};
