/** Reads the state of the host that the healing guards check. */

import { fallBackTo } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { hasLocalAddress } from '../../../member/addresses.js';
import { dnsFacts, type NodeDnsLookup } from '../../plan/guards/dns-rules.js';
import type { HostFacts } from '../derive-state.js';

export async function storageFacts(
  { files, machine, paths, log }: AgentHost,
  { etcd }: MemberSpec,
): Promise<Pick<HostFacts, 'freeBytes' | 'freeInodes' | 'stateBytes' | 'ioPressure'>> {
  const [freeBytes, freeInodes, stateBytes, pressure] = await Promise.all([
    files.freeBytes(etcd.dataDir).catch(fallBackTo(0, log, 'cannot read the free space for etcd')),
    files.freeInodes(etcd.dataDir).catch(fallBackTo(undefined, log, 'cannot read the free inodes for etcd')),
    files.freeBytes(paths.stateDir).catch(fallBackTo(0, log, 'cannot read the free space for the agent')),
    machine.pressure('io'),
  ]);
  const ioPressure = pressure.kind === 'known' ? pressure.someAvg10 : undefined;
  return { freeBytes, freeInodes, stateBytes, ioPressure };
}

type AddressFacts = Pick<HostFacts, 'addressHere' | 'dnsProblem'>;

export function addressFacts(
  spec: MemberSpec,
  lookups: readonly NodeDnsLookup[],
  local: readonly string[],
): AddressFacts {
  const { problem, pointsElsewhere } = dnsFacts(lookups, spec.node, local);
  return { addressHere: hasLocalAddress(spec, local) && !pointsElsewhere, dnsProblem: problem };
}
