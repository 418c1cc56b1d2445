/** A cluster on this machine. */
import type { Fault } from '../playground/break-node.js';
import { command, commandGroup, context, duration, print, runCommand, wholeNumber } from './program.js';

/** Lines of what happens, as it happens; the data goes to stdout. */
const tell = (text: string) => void process.stderr.write(`${text}\n`);

export function playgroundCommands(): void {
  const playground = commandGroup('playground', 'run a cluster of real agents and etcds on this machine');
  command(playground, 'up', 'create a playground, or start a stopped one')
    .option('--nodes <n>', 'number of nodes', wholeNumber, 3)
    .option('--dir <dir>', 'directory of the playground (default: under ~/.local/state)')
    .option('--etcd <path>', 'etcd program (default: ETCD_BIN, else the one on the PATH)')
    .option('--detach', 'return when it is healthy instead of serving until Ctrl-C')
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
    .option('--dir <dir>', 'directory of the playground')
    .action((options: { dir?: string }) =>
      runCommand(async () =>
        (await import('../playground/commands/playground.js')).playgroundStatus(
          (await context()).progress,
          options.dir,
        ),
      ),
    );
  command(playground, 'break <node>', 'break one etcd and watch its repair; NODE may be leader or follower')
    .option('--kill', 'SIGKILL its etcd')
    .option('--hang', 'SIGSTOP its etcd')
    .option('--wipe', 'kill its etcd and delete its data')
    .option('--corrupt', 'kill its etcd and flip bytes in the middle of its log')
    .option('--remove', 'remove its member through another one')
    .option('--no-follow', 'return at once instead of watching the repair')
    .option('--timeout <duration>', 'stop watching after this time', duration, 120_000)
    .option('--dir <dir>', 'directory of the playground')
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
    .option('--dir <dir>', 'directory of the playground')
    .option('--keep', 'keep the directory; playground up continues with the same data')
    .action((options: { dir?: string; keep?: boolean }) =>
      runCommand(async () =>
        (await import('../playground/commands/playground.js')).playgroundDown((await context()).progress, {
          dir: options.dir,
          keep: options.keep === true,
        }),
      ),
    );
  command(playground, 'demo', 'create a cluster, lose a member under load, repair it, check every write')
    .option('--nodes <n>', 'number of nodes', wholeNumber, 3)
    .option('--etcd <path>', 'etcd program (default: ETCD_BIN, else the one on the PATH)')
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
