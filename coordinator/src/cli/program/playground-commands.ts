/** Registers the `playground` commands, which run a local cluster. */
import type { Fault } from '../playground/break-node.js';
import { command, commandGroup, context, duration, print, runCommand, wholeNumber } from './program.js';

/** Writes a progress message to stderr. Stdout is reserved for command output. */
const tell = (text: string) => void process.stderr.write(`${text}\n`);

export function playgroundCommands(): void {
  const playground = commandGroup('playground', 'run a local test cluster with real agents and etcd');
  command(playground, 'up', 'create a playground, or start a stopped one')
    .option('--nodes <n>', 'number of nodes', wholeNumber, 3)
    .option('--dir <dir>', 'playground directory (default: under ~/.local/state)')
    .option('--etcd <path>', 'etcd binary (default: ETCD_BIN, or etcd on the PATH)')
    .option('--detach', 'run in the background once the cluster is healthy')
    .action((options: { nodes: number; dir?: string; etcd?: string; detach?: boolean }) =>
      runCommand(async () => {
        const { progress } = await context();
        const flags = {
          nodes: options.nodes,
          dir: options.dir,
          etcd: options.etcd,
          detach: options.detach === true,
        };
        return (await import('../playground/commands/playground.js')).playgroundUp(
          progress,
          flags,
          (view) => void print(view),
        );
      }, 'own'),
    );
  command(playground, 'status', "show the playground's status")
    .option('--dir <dir>', 'playground directory')
    .action((options: { dir?: string }) =>
      runCommand(async () =>
        (await import('../playground/commands/playground.js')).playgroundStatus(
          (await context()).progress,
          options.dir,
        ),
      ),
    );
  command(
    playground,
    'break <node>',
    'inject a fault and watch the repair; NODE is a node name, leader or follower',
  )
    .option('--kill', 'kill etcd with SIGKILL')
    .option('--hang', 'suspend etcd with SIGSTOP')
    .option('--wipe', 'kill etcd and delete its data')
    .option('--corrupt', 'kill etcd and corrupt its WAL')
    .option('--remove', 'remove the member from the cluster')
    .option('--no-follow', 'return immediately instead of watching the repair')
    .option('--timeout <duration>', 'stop watching after this time', duration, 120_000)
    .option('--dir <dir>', 'playground directory')
    .action(
      (
        node: string,
        {
          follow,
          timeout,
          dir,
          ...named
        }: { follow: boolean; timeout: number; dir?: string } & Partial<Record<Fault, true>>,
      ) =>
        runCommand(async () => {
          const flags = { dir, faults: Object.keys(named) as Fault[], follow, timeoutMs: timeout };
          return (await import('../playground/commands/playground-break.js')).playgroundBreak(
            node,
            flags,
            tell,
          );
        }, 'own'),
    );
  command(playground, 'down', 'stop the playground and remove its directory')
    .option('--dir <dir>', 'playground directory')
    .option('--keep', 'keep the directory so that playground up can reuse the data')
    .action((options: { dir?: string; keep?: boolean }) =>
      runCommand(async () =>
        (await import('../playground/commands/playground.js')).playgroundDown((await context()).progress, {
          dir: options.dir,
          keep: options.keep === true,
        }),
      ),
    );
  command(
    playground,
    'demo',
    'create a cluster, wipe a member under load, watch the repair and verify every write',
  )
    .option('--nodes <n>', 'number of nodes', wholeNumber, 3)
    .option('--etcd <path>', 'etcd binary (default: ETCD_BIN, or etcd on the PATH)')
    .action((options: { nodes: number; etcd?: string }) =>
      runCommand(async () => {
        const [{ demo }, { findEtcd }] = await Promise.all([
          import('../playground/demo.js'),
          import('../playground/etcd-binary.js'),
        ]);
        return demo(findEtcd(options.etcd), options.nodes, (await context()).progress, print, tell);
      }, 'own'),
    );
}
