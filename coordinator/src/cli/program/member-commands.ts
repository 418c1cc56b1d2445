/** Members of the cluster, and one node at a time. */
import { command, commandGroup, context, duration, program, runCommand } from './program.js';

interface ChangeOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** A large database takes minutes to arrive at a new member. */
const replaceMsDefault = 10 * 60_000;

export function memberCommands(): void {
  const member = commandGroup('member', 'list, remove and replace members');
  command(member, 'list', "print etcd's member list").action(() =>
    runCommand(async () => (await import('../commands/members.js')).memberList(await context())),
  );
  command(member, 'remove <node>', 'remove the member of a host that is gone for good')
    .option('--dry-run', 'print the safety checks, change nothing')
    .option('-y, --yes', 'do not ask')
    .action((node: string, options: ChangeOptions) =>
      runCommand(async () =>
        (await import('../commands/member-remove.js')).memberRemove(await context(), node, flags(options)),
      ),
    );
  command(member, 'replace <node>', 'rebuild the member of a node from the others')
    .option('--dry-run', 'print safety checks and steps, change nothing')
    .option('-y, --yes', 'do not ask')
    .option(
      '--timeout <duration>',
      'stop watching after this time; the agent continues the repair',
      duration,
      replaceMsDefault,
    )
    .action((node: string, options: ChangeOptions & { timeout: number }) =>
      runCommand(async () =>
        (await import('../commands/member-replace.js')).memberReplace(await context(), node, {
          ...flags(options),
          timeoutMs: options.timeout,
        }),
      ),
    );
  command(program, 'explain <node>', 'explain the state of a node and what to do').action((node: string) =>
    runCommand(async () => (await import('../commands/explain.js')).explain(await context(), node)),
  );
  const node = commandGroup('node', 'confirm changes of a host');
  command(node, 'accept-disk <node>', 'accept a new, empty file system under the data directory').action(
    (name: string) =>
      runCommand(async () => (await import('../commands/node.js')).acceptDisk(await context(), name)),
  );
}

function flags({ dryRun, yes }: ChangeOptions) {
  return { dryRun: dryRun === true, yes: yes === true };
}
