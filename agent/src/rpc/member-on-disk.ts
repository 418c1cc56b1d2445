/** The precondition of `spec.restore`. */
import { join } from 'node:path';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import { readCompletePems } from '../certificates/stored-pems.js';
import type { AgentHost } from '../host/agent-host.js';
import { readWal } from '../member/data/data-dir.js';

/** Throws a Fault unless this host has the certificates and the WAL of the member that `spec` describes. */
export async function requireMemberOnDisk(host: AgentHost, spec: MemberSpec): Promise<void> {
  const { node, cluster, etcd } = spec;
  const refuse = (why: string, first = '') =>
    new Fault(
      'refused',
      `its configuration cannot be restored: ${why}`,
      `${first}to replace the member: coordinator token ${node} --replace > F, copy the file F to ${node}, run etcd-agent enrol --token-file F there, then coordinator bootstrap`,
    );
  const wal = await readWal(host.files, join(etcd.dataDir, 'member', 'wal'));
  if (wal.kind !== 'present')
    throw refuse(
      `${etcd.dataDir} has no readable WAL`,
      'if the data volume is not mounted, mount it and run the same command again\n',
    );
  // A repaired member no longer has the ID in its spec.
  const { member } = await host.heal.read();
  const journal = await host.heal.journal();
  const ownIds = [spec.memberId, member?.memberId, journal?.newId];
  if (wal.clusterId !== cluster.clusterId || !ownIds.includes(wal.memberId))
    throw refuse(
      `the WAL in ${etcd.dataDir} belongs to member ${wal.memberId} of cluster ${wal.clusterId}, not to ${node}`,
    );
  if ((await readCompletePems(host)) === undefined)
    throw refuse("the agent has lost the member's certificates");
}
