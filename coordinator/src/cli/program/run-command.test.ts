/** Checks the values that a command line passes to its handler. No real handler runs. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { setCommandArgs, setStateFlag } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import * as selection from '../../store/state/select-cluster.js';
import { commandHandlers } from './handlers.js';
import { program } from './program.js';

async function optionsOf(line: string, act?: (context: CommandContext) => void): Promise<unknown> {
  onTestFinished(() => {
    vi.restoreAllMocks();
    setStateFlag(undefined);
    setCommandArgs([]);
    process.exitCode = undefined;
  });
  let received: unknown;
  // The result is a failure, so that no certificate renewal follows.
  const handler = async (context: CommandContext, options: unknown) => {
    act?.(context);
    received = options;
    return { document: undefined, table: undefined, exit: 'failed' } as const;
  };
  const loaders: Record<string, (options: never) => Promise<unknown>> = commandHandlers;
  for (const name of Object.keys(loaders)) vi.spyOn(loaders, name).mockResolvedValue(handler);
  vi.spyOn(process, 'on').mockReturnThis();
  await program.parseAsync(['--state', '/nonexistent', ...line.split(' ')], { from: 'user' });
  return received;
}

it.each([
  ['restart', { nodes: [], pending: false, canary: undefined, soakMs: 600_000, dryRun: false, yes: false }],
  ['restart a b --canary b --soak 1m -y', { nodes: ['a', 'b'], canary: 'b', soakMs: 60_000, yes: true }],
  ['apply -f c', { file: 'c', noRestart: false, remove: [], packages: [], parallel: 10 }],
  ['apply -f c --no-restart --remove a b', { noRestart: true, remove: ['a', 'b'] }],
  [
    'apply -f c --package a b --host x --host y --parallel 0',
    { packages: ['a', 'b'], hosts: ['x', 'y'], parallel: 1 },
  ],
  ['apply -f c --no-converge --converge --user u', { noConverge: false, user: 'u' }],
  ['apply -f c --converge --no-converge', { noConverge: true }],
  ['certs client app', { name: 'app', cn: false, noCn: false }],
  ['certs client app --cn --no-cn', { cn: false, noCn: true }],
  ['certs rotate-ca peer --finish', { authorities: ['peer'], finish: true, abort: false }],
  [
    'restore undo --dry-run --without a --timeout 1s',
    { dryRun: true, resume: false, without: ['a'], timeoutMs: 1_000 },
  ],
  [
    'restore undo --resume -y --confirm prod',
    { dryRun: false, resume: true, yes: true, confirm: 'prod', timeoutMs: 300_000 },
  ],
  ['restore undo --skip-hash-check', { unsupported: ['--skip-hash-check'] }],
  ['playground break a --wipe --kill --no-follow', { node: 'a', faults: ['wipe', 'kill'], noFollow: true }],
  ['quota set 1GiB', { bytes: 2 ** 30 }],
  ['data get k -o json', { key: 'k', format: 'json' }],
])('the handler of "%s" receives the parsed values', async (line, expected) => {
  expect(await optionsOf(line)).toMatchObject(expected);
});

it('a command that needs no state directory succeeds if the default path cannot be resolved', async () => {
  const resolvePath = vi.spyOn(selection, 'selectCluster').mockImplementation(() => {
    throw new Error('the user has no home directory');
  });
  expect(await optionsOf('playground status')).toBeDefined();
  expect(resolvePath).not.toHaveBeenCalled();
});

it.each([
  ['check', /^\ninterrupted; run the same command again to resume\n$/],
  ['restore a.db --dry-run', /^\ninterrupted\n$/],
  ['data top', /^\ninterrupted\n$/],
  ['member replace etcd0', /the agent finishes it\nnext: .* --state \/nonexistent status\n$/],
])('Ctrl-C during "%s" prints advice that is safe to follow', async (line, expected) => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await optionsOf(line);
  const [, interrupt] = vi.mocked(process.on).mock.calls.find(([event]) => event === 'SIGINT')!;
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  interrupt();
  expect(write.mock.lastCall![0]).toMatch(expected);
  expect(exit).toHaveBeenCalledWith(130);
});

it.each([
  ['an unexpected error', new Error('disk full'), false, true],
  ['a failed stage', undefined, false, true],
  ['a failure that already describes it', new Failure({ exit: 'failed', what: 'down' }), true, false],
  ['a refusal', new Failure({ exit: 'refused', what: 'no' }), false, false],
])(
  'an outage is reported at most once for %s, and again on a signal',
  async (_, error, isReported, isFirst) => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
    await optionsOf('check', ({ cancellation }) => {
      cancellation.outage = { describe: () => 'the cluster is down', isReported };
      if (error !== undefined) throw error;
    });
    expect(write.mock.calls[0]?.[0] === 'the cluster is down\n').toBe(isFirst);
    vi.mocked(process.on).mock.calls.find(([event]) => event === 'SIGTERM')![1]();
    expect(write.mock.lastCall![0]).toBe('\ninterrupted; the cluster is down\n');
  },
);

it('a second Ctrl-C during a protected step exits at once, and reports the outage', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  await optionsOf('check', ({ cancellation }) => {
    cancellation.outage = { describe: () => 'the cluster is down' };
    void cancellation.protect('etcd0 is restarting', () => new Promise(() => {}));
  });
  const [, interrupt] = vi.mocked(process.on).mock.calls.find(([event]) => event === 'SIGINT')!;
  interrupt();
  expect(exit).not.toHaveBeenCalled();
  interrupt();
  expect(write.mock.lastCall![0]).toBe('\ninterrupted; the cluster is down\n');
  expect(exit).toHaveBeenCalledWith(130);
});

it('a closed terminal interrupts a command, but never a protected step', async () => {
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  let isRequested = () => false;
  await optionsOf('check', ({ cancellation }) => {
    isRequested = () => cancellation.requested;
    void cancellation.protect('etcd0 is restarting', () => new Promise(() => {}));
  });
  const [, hangUp] = vi.mocked(process.on).mock.calls.find(([event]) => event === 'SIGHUP')!;
  hangUp();
  hangUp();
  expect(isRequested()).toBe(true);
  expect(exit).not.toHaveBeenCalled();
});
