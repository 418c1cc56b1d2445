/** Refusals of the playground, whose commands name its directory and not a state. */
import type { About } from '../row.js';
import { shellWord } from '../shell-word.js';
import { ownCommand } from '../user-shell.js';
import { watchCommand } from '../waits.js';

type OfDir = { readonly dir: string };
const playground = (words: string, { dir }: OfDir) =>
  [ownCommand, 'playground', words, '--dir', shellWord(dir)].join(' ');

export const playgroundRefusals = {
  noPlayground: () => ({ next: `${ownCommand} playground up, or name it with --dir` }),
  notAPlayground: () => ({
    cause: 'it holds other things; nothing in it was touched',
    next: 'name another directory with --dir',
  }),
  agentNotInstalled: () => ({
    next: 'install the package etcd-agent too; installing it enables and starts nothing',
  }),
  etcdNotInstalled: () => ({
    next: 'install etcd (package etcd or etcd-server), or name one: --etcd PATH or ETCD_BIN',
  }),
  playgroundStopped: (at: OfDir) => ({ next: playground('up', at) }),
  playgroundHalfUp: (at: OfDir) => ({
    next: `to go on: ${playground('up', at)}\nto remove it: ${playground('down', at)}`,
  }),
  agentNotStarted: ({ path }: { path: string }) => ({ cause: 'its log says why', next: `tail ${path}` }),
  oneFault: ({ faults }: { faults: readonly string[] }) => ({
    next: `name exactly one: ${faults.map((each) => `--${each}`).join(', ')}`,
  }),
  noSuchMember: () => ({ next: 'name a node' }),
  brokenAlready: (at: OfDir) => ({
    cause: 'it is broken already, or has just ended',
    next: playground('status', at),
  }),
  leftAlone: ({ node }: About) => ({ next: watchCommand(node) }),
};
