/** Selects the target nodes and their ssh destinations. Performs no I/O. */
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { InstallTarget } from './context.js';

/**
 * A host name or address with an optional `user@` prefix. A leading dash is rejected because ssh would parse it as an
 * option.
 */
const hostPattern = /^([A-Za-z0-9_][A-Za-z0-9_.-]*@)?[A-Za-z0-9_:][A-Za-z0-9_.:%-]*$/;
const hostKeyOption = /^\s*StrictHostKeyChecking\b/i;
const checkedHostKeys = /^StrictHostKeyChecking=(yes|ask|accept-new)$/i;

/**
 * Pairs each selected node with its ssh destination. `mapping` contains `NODE=HOST` overrides. Throws a usage error for
 * invalid input.
 */
export function resolveInstallTargets(
  nodeAddresses: readonly NodeAddress[],
  names: readonly string[],
  mapping: readonly string[],
): InstallTarget[] {
  const known = nodeAddresses.map(({ name }) => name);
  const hosts = new Map(mapping.map((pair) => pairOf(pair, known)));
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    throw new Failure({
      exit: 'usage',
      what: `there is no node ${unknown.join(', ')} in this cluster`,
      ...refusalAdvice.noSuchNode({ subcommand: 'install', nodes: known }),
    });
  }
  return nodeAddresses
    .filter(({ name }) => names.length === 0 || names.includes(name))
    .map((nodeAddress) => ({ nodeAddress, host: hosts.get(nodeAddress.name) ?? nodeAddress.address }));
}

/** Throws a usage error if an ssh option is malformed or disables host key checking. */
export function checkedSshOptions(options: readonly string[]): readonly string[] {
  for (const option of options) {
    if (hostKeyOption.test(option) && !checkedHostKeys.test(option)) {
      throw new Failure({
        exit: 'usage',
        what: `--ssh-option ${option}: host key checking cannot be disabled`,
        cause: 'secret join tokens are sent over ssh, so the identity of each host must be verified',
        next: 'ssh to each host once and verify its fingerprint, or add its key to known_hosts',
      });
    }
    if (/^[A-Za-z]+[ =]\S/.test(option)) continue;
    throw new Failure({
      exit: 'usage',
      what: `invalid --ssh-option ${option}: expected KEY=VALUE`,
      next: 'man ssh_config',
    });
  }
  return options;
}

function pairOf(pair: string, known: readonly string[]): [string, string] {
  const [, name = '', host = ''] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
  if (known.includes(name) && hostPattern.test(host)) return [name, host];
  throw new Failure({
    exit: 'usage',
    what: `invalid --host ${pair}: expected NODE=HOST`,
    cause: `NODE must be one of ${known.join(', ')}; HOST is a host name, an IP address or an alias from the ssh configuration`,
    next: `pass --host ${known[0]!}=HOST, or add a Host entry to your ssh configuration`,
  });
}
