/** Why an agent does not answer, from what its host says of itself. Pure. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure, type FailureParts } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** `told`: what diagnoseScript printed; `refused`: the host itself answered that nothing listens. */
export function diagnose(nodeAddress: NodeAddress, told: string, refused: boolean): Failure {
  const values = (key: string) =>
    told
      .split('\n')
      .flatMap((line) => (line.startsWith(`${key} `) ? [line.slice(key.length + 1).trim()] : []));
  const unit = values('unit')[0];
  // Of an agent that runs, the log says that it does.
  const log = unit === 'active' ? [] : values('log').map((line) => `its log: ${line}`);
  const where = [`${nodeAddress.name} (${nodeAddress.address} port ${nodeAddress.agentPort})`, ...log];
  return new Failure({
    where,
    ...partsOf(nodeAddress, unit, values('firewall')[0], refused),
  });
}

function partsOf(
  nodeAddress: NodeAddress,
  unit: string | undefined,
  firewall: string | undefined,
  refused: boolean,
): FailureParts {
  const { name, agentPort, clientPort, peerPort } = nodeAddress;
  if (unit !== 'active') {
    return {
      exit: 'unreachable',
      what: `etcd-agent does not run on ${name}: its unit is ${unit ?? 'not known'}`,
      ...refusals.agentFails({ node: name }),
    };
  }
  if (refused && firewall === undefined) {
    return {
      exit: 'unreachable',
      what: `etcd-agent runs on ${name}, and nothing listens on ${nodeAddress.address} port ${agentPort}`,
      ...refusals.agentListensElsewhere({ node: name, port: agentPort }),
    };
  }
  return {
    exit: 'unreachable',
    what: `etcd-agent runs on ${name}, and port ${agentPort} of ${nodeAddress.address} cannot be reached from here`,
    ...refusals.portsClosed({ node: name, ports: [clientPort, peerPort, agentPort], firewall }),
  };
}
