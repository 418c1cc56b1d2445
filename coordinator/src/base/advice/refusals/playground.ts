/** Advice for playground errors. The suggested `playground` commands omit `--state`, because they take `--dir` instead. */
import type { AdviceContext } from '../row.js';
import { shellWord } from '../shell-word.js';
import { ownCommand } from '../user-shell.js';
import { watchCommand } from '../waits.js';

type OfDir = { readonly dir: string };
const playground = (words: string, { dir }: OfDir) =>
  [ownCommand, 'playground', words, '--dir', shellWord(dir)].join(' ');

export const playgroundRefusals = {
  noPlayground: () => ({ next: `${ownCommand} playground up, or select an existing playground with --dir` }),
  notAPlayground: () => ({
    cause: 'the directory contains unrelated files and was left untouched',
    next: 'choose a different directory with --dir',
  }),
  agentNotInstalled: () => ({
    next: 'install the etcd-agent package; this does not enable or start any service',
  }),
  etcdNotInstalled: () => ({
    next: 'install etcd (package etcd or etcd-server), or specify a binary with --etcd PATH or ETCD_BIN',
  }),
  playgroundStopped: (at: OfDir) => ({ next: playground('up', at) }),
  playgroundHalfUp: (at: OfDir) => ({
    next: `to resume: ${playground('up', at)}\nto remove it: ${playground('down', at)}`,
  }),
  agentNotStarted: ({ path }: { path: string }) => ({
    cause: 'see the agent log for details',
    next: `tail ${path}`,
  }),
  oneFault: ({ faults }: { faults: readonly string[] }) => ({
    next: `specify exactly one of ${faults.map((each) => `--${each}`).join(', ')}`,
  }),
  noSuchMember: () => ({ next: 'specify a node by name' }),
  brokenAlready: (at: OfDir) => ({
    cause: 'the member is already broken, or etcd has just exited',
    next: playground('status', at),
  }),
  leftAlone: ({ node }: AdviceContext) => ({ next: watchCommand(node) }),
};
