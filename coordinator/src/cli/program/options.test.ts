import type { Command } from 'commander';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { setStateFlag } from '../../base/advice/suggested-commands.js';
import { commandUsageError } from '../../testing/named-commands.js';
import { splitFileAndNodeArgs } from '../commands/recovery/restore.js';
import { definitions } from '../definitions/index.js';
import { program } from './program.js';
import { isCommandName } from './run-command.js';

function everyCommand(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(everyCommand)];
}

it('every default shown in help parses to the actual default value', () => {
  const shown = everyCommand(program).flatMap((command) => {
    const help = command.createHelp();
    return command.options.flatMap((option) => {
      const [, text] = /\(default: (.*)\)$/.exec(help.optionDescription(option)) ?? [];
      return option.parseArg === undefined || text === undefined || text === 'none' ? [] : [{ option, text }];
    });
  });
  expect(shown.length).toBeGreaterThan(8);
  for (const { option, text } of shown)
    expect(option.parseArg!(text, undefined as never), `${option.flags}: ${text}`).toEqual(
      option.defaultValue,
    );
});

it.each(['restore', 'recover'])('%s --resume conflicts with --dry-run', async (name) => {
  const command = program.commands.find((each) => each.name() === name)!;
  command.configureOutput({ writeErr: () => {} });
  await expect(program.parseAsync([name, '--resume', '--dry-run'], { from: 'user' })).rejects.toMatchObject({
    code: 'commander.conflictingOption',
  });
});

it.each(['--yes', '-y'])('every changing command accepts %s', (flag) => {
  // `quota` only displays, and leaves the option to `quota set`.
  const names = Object.keys(definitions).filter((name) => isCommandName(name) && name !== 'quota');
  expect(names).toEqual(expect.arrayContaining(['certs renew', 'member move-leader', 'alarm disarm']));
  expect(names.flatMap((name) => commandUsageError(`coordinator ${name} ${flag}`) ?? [])).toEqual([]);
});

it('no parent command takes --yes away from a subcommand that prompts', () => {
  const yesOf = ({ options }: Command) => options.find(({ long }) => long === '--yes');
  const shadowed = everyCommand(program).filter(
    (command) => yesOf(command)?.hidden === false && yesOf(command.parent!) !== undefined,
  );
  expect(shadowed.map((command) => command.name())).toEqual([]);
});

describe('restore --without', () => {
  it('does not consume the file argument, whether it comes before or after the option', () => {
    expect(splitFileAndNodeArgs(undefined, ['etcd2', 'a.db'])).toEqual({ file: 'a.db', without: ['etcd2'] });
    expect(splitFileAndNodeArgs('a.db', ['etcd1', 'etcd2'])).toEqual({
      file: 'a.db',
      without: ['etcd1', 'etcd2'],
    });
  });

  it('treats a single argument as a node name, not as the file', () => {
    expect(splitFileAndNodeArgs(undefined, ['etcd2'])).toEqual({ file: undefined, without: ['etcd2'] });
  });
});

it('an early usage error includes the given --state in its suggested command', async () => {
  onTestFinished(() => {
    vi.restoreAllMocks();
    setStateFlag(undefined);
    process.exitCode = undefined;
  });
  vi.spyOn(process, 'on').mockReturnThis();
  const printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await program.parseAsync(['restore', '--state', 'TEST'], { from: 'user' });
  expect(printed.mock.calls.join()).toContain('coordinator --state TEST restore FILE');
});
