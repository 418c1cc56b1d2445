/** Checks that the agent versions support a planned change. */
import { cipherSuitesOption, type EtcdVersion, replayBlocker } from '@etcd-agent/etcd';
import { type Capability, hasCapability } from '@etcd-agent/protocol';
import { editTopologyAdvice, refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { usesPlaintext } from '../../../store/topology/plaintext.js';
import type { Topology } from '../../../store/topology/read.js';

/** Throws Failure if any agent lacks the capability. `change` names the operation in the message, such as "an upgrade". */
export function requireCapability(
  levels: ReadonlyMap<string, number>,
  capability: Capability,
  change: string,
): void {
  const nodes = [...levels].flatMap(([node, level]) => (hasCapability(level, capability) ? [] : [node]));
  if (nodes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${change} requires a newer etcd-agent on ${nodes.join(', ')}`,
      ...refusalAdvice.agentsTooOld(),
    });
}

/** Throws Failure if any agent is too old for a setting of this topology. */
export function requireTopologySupport(levels: ReadonlyMap<string, number>, topology: Topology): void {
  for (const { capability, setting } of requiredCapabilities(topology))
    requireCapability(levels, capability, setting);
}

/** Lists the settings of a topology that older agents reject. */
export function requiredCapabilities(
  topology: Topology,
): { readonly capability: Capability; readonly setting: string }[] {
  const { etcd, maintenance, healing, snapshots, webhook } = topology;
  const settings = [
    [etcd.options?.[cipherSuitesOption] !== undefined, 'cipherSuites', 'the cipher-suites option'],
    [
      etcd.options?.ETCD_INITIAL_ELECTION_TICK_ADVANCE !== undefined,
      'electionTickAdvance',
      'the initial-election-tick-advance option',
    ],
    [etcd.clientCertificates !== undefined, 'passwordLogin', 'etcd.clientCertificates'],
    [nodeAddressesOf(topology).some(usesPlaintext), 'plaintext', 'etcd.plaintext'],
    [maintenance !== undefined, 'maintenance', 'the maintenance section'],
    [
      maintenance?.emergencyRetention === 'auto',
      'autoEmergencyRetention',
      'maintenance.emergencyRetention: auto',
    ],
    [healing.slowThreshold !== undefined, 'slowMembers', 'healing.slowThreshold'],
    [healing.moveSlowLeader !== undefined, 'slowMembers', 'healing.moveSlowLeader'],
    [snapshots?.s3 !== undefined, 'uploads', 'snapshots.s3'],
    [snapshots?.continuous, 'logArchive', 'snapshots.continuous'],
    [webhook !== undefined, 'webhook', 'the webhook section'],
  ] as const;
  return settings.filter(([isUsed]) => isUsed).map(([, capability, setting]) => ({ capability, setting }));
}

/** Throws Failure if the log of one of these etcd versions could not be replayed. */
export function requireLogReplaySupport(versions: Iterable<EtcdVersion | undefined>): void {
  const cause = [...versions].map((version) => version && replayBlocker(version)).find(Boolean);
  if (cause !== undefined)
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.continuous cannot be used with this etcd version',
      cause,
      next: editTopologyAdvice('remove snapshots.continuous'),
    });
}
