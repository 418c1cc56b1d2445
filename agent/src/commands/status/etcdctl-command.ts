/** Builds an etcdctl command that works when pasted into a shell on this host. */
import type { EtcdctlFacts, MemberProbe } from './facts.js';
import { isMemberResponding } from './health.js';

/**
 * Returns the command without a subcommand. It names the binary by its path, which sudo's `secure_path` cannot hide.
 * Every setting is an environment variable, because etcdctl rejects a flag whose variable the operator has already
 * exported. The shell reads the password from its file, so that it appears in no output, history or process list.
 * The agent's paths never contain characters that need quoting.
 */
export function etcdctlPrefix(facts: EtcdctlFacts, probes: readonly MemberProbe[]): string {
  const { program = 'etcdctl', files } = facts;
  const words = [
    // etcdctl 3.6 warns about this variable.
    ...(facts.defaultsToV3 ? [] : ['ETCDCTL_API=3']),
    ...(facts.hasProxy ? ['NO_PROXY="*"'] : []),
    `ETCDCTL_ENDPOINTS="${usableEndpoints(probes).join(',')}"`,
    `ETCDCTL_CACERT=${files.ca}`,
    `ETCDCTL_CERT=${files.cert}`,
    `ETCDCTL_KEY=${files.key}`,
    ...(files.login === undefined ? [] : [`ETCDCTL_USER="$(cat ${files.login})"`]),
    program,
  ].join(' ');
  // sudo logs its arguments and variables, so only the shell that it starts may read the password.
  return facts.needsSudo ? `sudo sh -c '${words} "$@"' etcdctl` : words;
}

/**
 * Rewrites the membership commands in shared advice for this host, which may have no coordinator. Commands that grant
 * access stay, because they are advised when etcd rejects the agent's credentials.
 */
export function withLocalEtcdctl(text: string, prefix: string): string {
  return text.replaceAll('eval "$(coordinator env)"; etcdctl member ', () => `${prefix} member `);
}

/** etcdctl fails if any endpoint is down, so the command names only the best ones. */
function usableEndpoints(probes: readonly MemberProbe[]): string[] {
  const choices = [probes.filter(({ servesReads }) => servesReads), probes.filter(isMemberResponding)];
  return (choices.find(({ length }) => length > 0) ?? probes).map(({ endpoint }) => endpoint);
}
