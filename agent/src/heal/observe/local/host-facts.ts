/** Reads the state of the host that the healing guards check. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { hasLocalAddress } from '../../../member/addresses.js';
import { dnsFacts, type NodeDnsLookup } from '../../plan/guards/dns-rules.js';
import { journalBytesMin } from '../../plan/guards/guards.js';
import type { HostFacts } from '../derive-state.js';

export async function storageFacts(
  { files, machine, paths }: AgentHost,
  { etcd }: MemberSpec,
): Promise<Pick<HostFacts, 'freeBytes' | 'freeInodes' | 'stateBytes' | 'fullDirectory' | 'ioPressure'>> {
  const [freeBytes, freeInodes, stateBytes, runBytes, pressure] = await Promise.all([
    files.freeBytes(etcd.dataDir).catch(() => 0),
    files.freeInodes(etcd.dataDir).catch(() => undefined),
    files.freeBytes(paths.stateDir).catch(() => undefined),
    files.freeBytes(paths.runDir).catch(() => undefined),
    machine.pressure('io'),
  ]);
  const ioPressure = pressure.kind === 'known' ? pressure.someAvg10 : undefined;
  const fullDirectory = [
    { path: paths.stateDir, freeBytes: stateBytes },
    { path: paths.runDir, freeBytes: runBytes },
  ].find((each) => each.freeBytes !== undefined && each.freeBytes < journalBytesMin)?.path;
  return { freeBytes, freeInodes, stateBytes: stateBytes ?? 0, fullDirectory, ioPressure };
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
