/** `coordinator env`: prints shell commands that provide and configure etcdctl. It contacts no host. */

import { isAtLeast } from '@etcd-agent/etcd';
import { proxyVariablesIn } from '@etcd-agent/platform';
import { nextStep, type OutputNote } from '../../base/advice/next-step.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator, selectedCluster } from '../../base/advice/suggested-commands.js';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { sudoUser } from '../../base/sudo.js';
import type { CommandView } from '../../base/view.js';
import { desiredNodes } from '../../cluster/record/bootstrapped-record.js';
import { openCluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { loginFile } from '../../store/ca/etcd-login-file.js';
import { selectEtcdctl } from './select-etcdctl.js';

/** Only the shell that evaluates the output knows whether it is root's, as after `sudo -s`, or the user's own. */
const keyAccessCheck = `[ -r "$ETCDCTL_KEY" ] || echo "${warning('harmless', 'etcdctl will fail, because only root can read $ETCDCTL_KEY; run sudo -s, and repeat the command in that shell')}" >&2`;

export async function envHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { state, topology, nodeAddresses } = await openCluster(stateDir);
  // Report missing credentials now instead of letting etcdctl fail later.
  const { login } = await readAdminCredentials(state);
  const userFile = login && state.file(...loginFile);
  const variables = {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: desiredNodes(nodeAddresses, await readClusterRecord(state))
      .map(({ clientURL }) => clientURL)
      .join(','),
    ETCDCTL_CACERT: state.file('ca', 'etcd-root-ca.pem'),
    ETCDCTL_CERT: state.file('admin', 'etcd-client.pem'),
    ETCDCTL_KEY: state.file('admin', 'etcd-client-key.pem'),
  };
  const etcdctl = await selectEtcdctl(state, topology.etcd.install);
  const found = etcdctl.kind === 'found' ? etcdctl : undefined;
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${shellQuote(value)}`);
  // etcdctl 3.3 needs this variable to select the v3 API, but 3.6 and later warn about it on every invocation.
  if (found?.version !== undefined && isAtLeast(found.version, '3.6.0')) lines[0] = 'unset ETCDCTL_API';
  if (sudoUser() !== undefined) lines.push(keyAccessCheck);
  // The shell reads the file, so that the password is never printed.
  if (userFile !== undefined) lines.push(`export ETCDCTL_USER="$(cat ${shellQuote(userFile)})"`);
  lines.push(...(found?.commands ?? []));
  // Exempt the members from any configured proxy, so that etcdctl connects to them directly.
  const addresses = nodeAddresses.map(({ address }) => address).join(',');
  if (proxyVariablesIn(process.env).length > 0) lines.push(...noProxyCommands(addresses));
  const notes: OutputNote[] = etcdctl.kind === 'missing' ? [etcdctl.warning] : [];
  if (selectedCluster() !== undefined) notes.push(`these variables are for cluster ${selectedCluster()}`);
  if (process.stdout.isTTY) notes.push(nextStep(`eval "$(${coordinator()} env)"; etcdctl member list`));
  return {
    document: { kind: 'Env', variables, ...(userFile && { userFile }), etcdctl: found?.program ?? null },
    table: lines.join('\n'),
    notes,
  };
}

/**
 * Returns shell commands that add `addresses` to NO_PROXY. The first command defines `no_proxy` so that the second does
 * not fail under `set -u`.
 */
export function noProxyCommands(addresses: string): readonly string[] {
  return [`no_proxy="\${no_proxy-}"`, `export NO_PROXY="\${NO_PROXY:-$no_proxy}",${shellQuote(addresses)}`];
}
