/** Checks that every situation has a cause and a next step, and that every suggested command exists. */
import { waitCauses, waitRules } from '@etcd-agent/protocol';
import { afterEach, describe, expect, it } from 'vitest';
import { commandsUsingState, program } from '../../cli/program/program.js';
import { commandLinePattern, commandUsageError } from '../../testing/named-commands.js';
import { waitAdvice } from './advice.js';
import {
  addStateFlag,
  coordinator,
  rerunCommand,
  rerunCommandWithoutDryRun,
  setCommandArgs,
  setStateFlag,
} from './suggested-commands.js';

it.each([...waitRules, ...waitCauses.map((cause) => `rejoinDataGone/${cause}` as const)])(
  'the advice for %s suggests valid commands, and no other view',
  (name) => {
    const advice = waitAdvice(name, { node: 'etcd1' });
    const commands = advice
      .split(/\n| && /)
      .flatMap((line) => [...line.matchAll(commandLinePattern)].map(([words]) => words));
    expect(advice).not.toMatch(/^$|undefined|coordinator (status|explain|check|events)/);
    expect(commands.map(commandUsageError).filter((why) => why !== undefined)).toEqual([]);
  },
);

describe('a printed command', () => {
  afterEach(() => {
    setStateFlag(undefined);
    setCommandArgs([]);
  });

  it('has no --state if the state directory comes from the environment or the default', () => {
    expect(coordinator()).toBe('coordinator');
    expect(addStateFlag('next: coordinator status')).toBe('next: coordinator status');
  });

  it('includes the given --state, quoted for the shell', () => {
    setStateFlag("/srv/ann's test");
    expect(`${coordinator()} status`).toBe(`coordinator --state '/srv/ann'"'"'s test' status`);
  });

  it('gets --state in text from an agent, only in commands that need it', () => {
    setStateFlag('TEST');
    expect(
      addStateFlag('if it does not come back: coordinator member remove etcd1; coordinator status'),
    ).toBe(
      'if it does not come back: coordinator --state TEST member remove etcd1; coordinator --state TEST status',
    );
    expect(addStateFlag('eval "$(coordinator env)"')).toBe('eval "$(coordinator --state TEST env)"');
    for (const text of [
      'waiting for the coordinator',
      'use the coordinator state that made it',
      'coordinator --state OTHER status',
      'coordinator playground up',
      'coordinator state import FILE --state NEWDIR',
    ])
      expect(addStateFlag(text)).toBe(text);
  });

  it('keeps the original options when suggested for a rerun, so that its scope does not grow', () => {
    const rerun = (...words: string[]) => {
      setCommandArgs(words);
      return rerunCommand('--yes');
    };
    expect(rerun('snapshot', 'prune', '--keep', '20', '--max-age=90d')).toBe(
      'coordinator snapshot prune --keep 20 --max-age=90d --yes',
    );
    expect(rerun('restore', "ann's.db", '--without', 'etcd2', '-y', '--confirm', 'other')).toBe(
      `coordinator restore 'ann'"'"'s.db' --without etcd2 --yes`,
    );
    expect(rerun('data', 'delete', '--', '-x', '--yes')).toBe('coordinator data delete --yes -- -x --yes');
    setStateFlag('TEST');
    expect(rerun('--state', 'TEST', 'compact', '--revision', '7')).toBe(
      'coordinator --state TEST compact --revision 7 --yes',
    );
    expect(rerun('compact', '--state=TEST')).toBe('coordinator --state TEST compact --yes');
  });

  it('stays a dry run after a refusal, and makes the change only after a successful dry run', () => {
    setCommandArgs(['restart', '--dry-run', 'etcd1']);
    expect(rerunCommand()).toBe('coordinator restart etcd1 --dry-run');
    expect(rerunCommand('--dry-run')).toBe('coordinator restart etcd1 --dry-run');
    expect(rerunCommandWithoutDryRun()).toBe('coordinator restart etcd1');
    setCommandArgs(['data', 'delete', '--', '--dry-run']);
    expect(rerunCommand()).toBe('coordinator data delete -- --dry-run');
  });

  it('gets --state for every subcommand that uses a state directory', () => {
    const own = ['template', 'playground', 'state', 'help'];
    const all = program.commands.map((each) => each.name()).filter((name) => !own.includes(name));
    expect([...commandsUsingState].sort()).toEqual(all.sort());
  });
});
