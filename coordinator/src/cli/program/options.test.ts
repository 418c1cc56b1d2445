import type { Command } from 'commander';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { setStateFlag } from '../../base/advice/suggested-commands.js';
import { splitFileAndNodeArgs } from '../commands/recovery/restore.js';
import { program } from './program.js';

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

it('alarm disarm accepts --yes', () => {
  const disarm = everyCommand(program).find((each) => each.name() === 'disarm')!;
  expect(disarm.parseOptions(['--yes']).unknown).toEqual([]);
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
