/** The top-level help: one screen by default, and every command with `help --all`. */
import { Help } from 'commander';
import { definitions } from '../definitions/index.js';

/** The overview must fit a terminal of 80 by 24 characters. */
const columns = 80;

const commonCommands = {
  playground: 'try a real cluster on this machine: playground up',
  template: 'print a cluster.yaml for your hosts',
  apply: 'create or change a cluster: apply -f cluster.yaml',
  status: 'show cluster health and what needs attention',
  explain: "explain a node's state and suggest next steps",
  env: 'print environment variables for etcdctl',
  certs: 'issue, renew and revoke certificates',
  data: 'read keys, list their changes and undo a delete',
  snapshot: 'save, list and verify backups of etcd',
  restore: 'return the whole cluster to a snapshot or an earlier time',
} satisfies Partial<Record<keyof typeof definitions, string>>;

export function shortHelp(): string {
  const others = Object.keys(definitions).filter((name) => !name.includes(' ') && !(name in commonCommands));
  return `Usage: coordinator [--cluster NAME | --state DIR] [-o FORMAT] COMMAND [options]

Everyday commands:
${rows(Object.entries(commonCommands))}

Other commands:
${new Help().boxWrap(others.sort().join(', '), columns - 2).replace(/^/gm, '  ')}

Options and examples:        coordinator help COMMAND
All commands and exit codes: coordinator help --all
`;
}

/** `options` lists the flags and description of each global option. */
export function fullHelp(options: readonly Row[]): string {
  const groups = new Map<string, Row[]>();
  let group = '';
  // A subcommand follows its parent in the table, and belongs to the same group.
  for (const [name, definition] of Object.entries(definitions)) {
    if ('group' in definition) group = definition.group;
    if ('examples' in definition) groups.getOrInsert(group, []).push([name, definition.summary]);
  }
  return `Usage: coordinator [options] COMMAND

Options:
${rows(options)}

${[...groups].map(([title, commands]) => `${title}:\n${rows(commands)}`).join('\n\n')}

Exit codes: 0 ok, 1 failed, 2 usage, 3 degraded but has quorum, 4 no quorum,
            5 unreachable, 6 refused by a safety check, 7 certificate or
            identity error, 8 changes are pending, 130 interrupted.
`;
}

type Row = readonly [term: string, description: string];

function rows(items: readonly Row[]): string {
  const help = Object.assign(new Help(), { helpWidth: columns });
  const width = Math.max(...items.map(([term]) => term.length));
  return items.map(([term, description]) => help.formatItem(term, width, description, help)).join('\n');
}
