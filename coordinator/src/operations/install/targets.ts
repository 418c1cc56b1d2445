/** Which nodes, and where ssh reaches the host of each. Pure. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { Target } from './context.js';

/** A name or address, with an account before it if need be; what begins with a dash would be an option of ssh. */
const hostPattern = /^([A-Za-z0-9_][A-Za-z0-9_.-]*@)?[A-Za-z0-9_:][A-Za-z0-9_.:%-]*$/;
const hostKeyOption = /^\s*StrictHostKeyChecking\b/i;
const checkedHostKeys = /^StrictHostKeyChecking=(yes|ask|accept-new)$/i;

/** `mapping`: `NODE=HOST` each. Throws Failure (usage). */
export function targetsOf(
  nodeAddresses: readonly NodeAddress[],
  names: readonly string[],
  mapping: readonly string[],
): Target[] {
  const known = nodeAddresses.map(({ name }) => name);
  const hosts = new Map(mapping.map((pair) => pairOf(pair, known)));
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    throw new Failure({
      exit: 'usage',
      what: `there is no node ${unknown.join(', ')} in this cluster`,
      ...refusals.noSuchNode({ subcommand: 'install', nodes: known }),
    });
  }
  return nodeAddresses
    .filter(({ name }) => names.length === 0 || names.includes(name))
    .map((nodeAddress) => ({ nodeAddress, host: hosts.get(nodeAddress.name) ?? nodeAddress.address }));
}

/** Throws Failure (usage) for what must not be switched off, and for what is no option. */
export function checkedSshOptions(options: readonly string[]): readonly string[] {
  for (const option of options) {
    if (hostKeyOption.test(option) && !checkedHostKeys.test(option)) {
      throw new Failure({
        exit: 'usage',
        what: `--ssh-option ${option}: host keys are always checked here`,
        ...refusals.hostKeysUnchecked(),
      });
    }
    if (/^[A-Za-z]+[ =]\S/.test(option)) continue;
    throw new Failure({
      exit: 'usage',
      what: `--ssh-option ${option} is not KEY=VALUE`,
      ...refusals.notAnSshOption(),
    });
  }
  return options;
}

function pairOf(pair: string, known: readonly string[]): [string, string] {
  const [, name = '', host = ''] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
  if (known.includes(name) && hostPattern.test(host)) return [name, host];
  throw new Failure({
    exit: 'usage',
    what: `--host ${pair} is not NODE=HOST`,
    cause: `the nodes are ${known.join(', ')}; HOST is a name, an address or an alias of the ssh configuration`,
    ...refusals.hostUnnamed({ node: known[0]! }),
  });
}
