/** etcdctl commands for a cluster that `coordinator env` does not describe, because it is not managed yet. */
import { shellQuote } from '../shell-quote.js';

export interface UnmanagedAccess {
  readonly endpoints: readonly string[];
  /** Shell assignments of the credentials. etcdctl rejects a flag whose variable is also set, so flags would not do. */
  readonly etcdctlVariables?: readonly string[] | undefined;
}

/** Returns a command that connects as the running coordinator command did. */
export function unmanagedEtcdctlCommand(
  { endpoints, etcdctlVariables = [] }: UnmanagedAccess,
  args: string,
): string {
  // etcdctl cannot mix the two schemes.
  const usesTls = (url: string | undefined) => url?.startsWith('https:');
  const urls = endpoints.filter((url) => usesTls(url) === usesTls(endpoints[0]));
  const variables = ['ETCDCTL_API=3', `ETCDCTL_ENDPOINTS=${shellQuote(urls.join(','))}`, ...etcdctlVariables];
  return `${variables.join(' ')} etcdctl ${args}`;
}
