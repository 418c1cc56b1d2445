/** Builds patronictl commands from the prefix of a cluster's keys. */
import { nameSchema } from '@etcd-agent/protocol';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';

/** Output describes more clusters than this in a summary. */
export const listedClustersMax = 3;

const defaultNamespace = '/service/';

/** patronictl fails without a configuration file. */
export const patronictlHint =
  "run patronictl on a database host, with PATRONICTL_CONFIG_FILE set to Patroni's file, such as /etc/patroni/config.yml";

/** Starts the steps with {@link patronictlHint} as a shell comment if they need it. */
export function withPatronictlHint(steps: readonly string[]): string[] {
  return steps.some(runsPatronictl) ? [`# ${patronictlHint}`, ...steps] : [...steps];
}

export function runsPatronictl(step: string): boolean {
  return step.includes('patronictl ');
}

/** With Citus, the prefix ends with a group number. */
export function parsePatroniPrefix(prefix: string): { namespace: string; scope: string; group?: string } {
  const parts = prefix.split('/').filter((part) => part !== '');
  const group = parts.length > 2 && /^\d+$/.test(parts.at(-1)!) ? parts.pop() : undefined;
  const scope = parts.pop() ?? '';
  const namespace = `/${parts.map((part) => `${part}/`).join('')}`;
  return { namespace, scope, ...(group !== undefined && { group }) };
}

/** The grant of `certs client NAME --for patroni`. */
export function defaultPatroniPrefix(name: string): string {
  return `${defaultNamespace}${name}/`;
}

/** The prefix of all the keys of a scope, which with Citus has several groups. */
export function scopePrefixOf(prefix: string): string {
  const { namespace, scope } = parsePatroniPrefix(prefix);
  return `${namespace}${scope}/`;
}

/** Returns the commands that give each cluster its certificate, and its user unless that is among `users`. */
export function patroniClientCommands(prefixes: readonly string[], users: readonly string[] = []): string[] {
  return [...new Set(prefixes.map(scopePrefixOf))].map((prefix) => {
    const { scope } = parsePatroniPrefix(prefix);
    const name = nameSchema.safeParse(scope).data ?? 'NAME';
    const grant =
      prefix === defaultPatroniPrefix(name) || users.includes(name) ? '' : ` --prefix ${shellQuote(prefix)}`;
    return `${coordinator()} certs client ${name} --for patroni${grant} > ${name}.yml`;
  });
}

/** `options` follow the cluster's name. */
export function patronictlCommand(command: string, prefix: string, options = ''): string {
  return commandLine(command, prefix, shellQuote(parsePatroniPrefix(prefix).scope), options);
}

/** Returns one command for each cluster or, if there are many, one loop for each namespace. */
export function patronictlCommands(command: string, prefixes: readonly string[], options = ''): string[] {
  if (prefixes.length <= listedClustersMax)
    return prefixes.map((prefix) => patronictlCommand(command, prefix, options));
  const scopes = new Map<string, string[]>();
  for (const prefix of prefixes) {
    const body = commandLine(command, prefix, '"$scope"', options);
    scopes.getOrInsert(body, []).push(shellQuote(parsePatroniPrefix(prefix).scope));
  }
  return [...scopes].map(([body, names]) => `for scope in ${names.join(' ')}; do ${body}; done`);
}

/** patronictl has no option for the namespace, and its configuration file may belong to another cluster. */
function commandLine(command: string, prefix: string, scope: string, options: string): string {
  const { namespace, group } = parsePatroniPrefix(prefix);
  return [
    ...(namespace === defaultNamespace ? [] : [`PATRONI_NAMESPACE=${shellQuote(namespace)}`]),
    `patronictl ${command}`,
    ...(group === undefined ? [] : [`--group ${group}`]),
    scope,
    options,
  ]
    .join(' ')
    .trimEnd();
}

/** Joins the first few items, and counts the others. */
export function summarizeClusters(items: readonly string[], separator = ', '): string {
  const omitted = items.length - listedClustersMax;
  const listed = items.slice(0, listedClustersMax).join(separator);
  return omitted > 0 ? `${listed}${separator}and ${omitted} more clusters` : listed;
}
