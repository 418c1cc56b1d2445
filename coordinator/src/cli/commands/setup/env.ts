/** `coordinator env`: prints shell exports that configure etcdctl. */

import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import {
  proxyVariablesIn,
  runVersionQuery,
  selinuxBinariesDirectory,
  sharedBinariesDirectory,
} from '@etcd-agent/platform';
import { nextStep } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { findOnPath, findUnpackedBinary } from '../../../base/advice/user-shell.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { localLauncher } from '../../../operations/install-etcd/local-launcher.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { loginFile } from '../../../store/ca/etcd-login-file.js';

const etcdctlMsMax = 2_000;
/** Where an agent on this host installs an etcd archive, without and with SELinux. */
const agentEtcdctl = [sharedBinariesDirectory, selinuxBinariesDirectory].map(
  (dir) => `${dir}/current/etcdctl`,
);

export async function envHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { state, nodeAddresses } = await openCluster(stateDir);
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
  const onPath = findOnPath('etcdctl');
  const unpacked =
    onPath === undefined
      ? (findUnpackedBinary('etcdctl') ?? agentEtcdctl.find((path) => existsSync(path)))
      : undefined;
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${shellQuote(value)}`);
  if (await isV3Only(onPath ?? unpacked)) lines[0] = 'unset ETCDCTL_API';
  // The shell reads the file, so that the password is never printed.
  if (userFile !== undefined) lines.push(`export ETCDCTL_USER="$(cat ${shellQuote(userFile)})"`);
  if (unpacked !== undefined) lines.push(`export PATH="$PATH":${shellQuote(dirname(unpacked))}`);
  // Exempt the members from any configured proxy, so that etcdctl connects to them directly.
  const addresses = nodeAddresses.map(({ address }) => address).join(',');
  if (proxyVariablesIn(process.env).length > 0) lines.push(...noProxyCommands(addresses));
  return {
    document: { kind: 'Env', variables, ...(userFile && { userFile }) },
    table: lines.join('\n'),
    ...(process.stdout.isTTY
      ? {
          notes: [
            nextStep(
              `eval "$(${coordinator()} env)"; etcdctl member list${(onPath ?? unpacked) ? '' : '   # after you install etcdctl'}`,
            ),
          ],
        }
      : {}),
  };
}

/**
 * Returns shell commands that add `addresses` to NO_PROXY. The first command defines `no_proxy` so that the second does
 * not fail under `set -u`.
 */
export function noProxyCommands(addresses: string): readonly string[] {
  return [`no_proxy="\${no_proxy-}"`, `export NO_PROXY="\${NO_PROXY:-$no_proxy}",${shellQuote(addresses)}`];
}

/**
 * Returns true if etcdctl is 3.6 or later, in which case ETCDCTL_API should not be exported. etcdctl 3.3 and earlier
 * need that variable to select the v3 API, but 3.6 and later warn about it on every invocation.
 */
async function isV3Only(etcdctl: string | undefined): Promise<boolean> {
  if (etcdctl === undefined) return false;
  const { stdout } = await runVersionQuery(await localLauncher(), {
    binary: resolve(etcdctl),
    argument: 'version',
    environment: { ETCDCTL_API: '3' },
    timeoutMs: etcdctlMsMax,
  });
  const version = parseEtcdVersion(/^etcdctl version: (\S+)/m.exec(stdout)?.[1] ?? '');
  return version !== undefined && isAtLeast(version, '3.6.0');
}
