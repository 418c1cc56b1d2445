/** Metrics about this node's certificates, its host and the agent process. */

import { type CertificateLifetime, expiryUrgentFromMs } from '@etcd-agent/pki';
import { caNames, clientCertificateName, currentCertificateName } from '@etcd-agent/protocol';
import { type MetricInputs, type MetricTable, msToSeconds } from './metric-inputs.js';

const certificateLabels: Readonly<Record<string, string>> = {
  agent: 'agent',
  etcd: 'server',
  peer: 'peer',
  [clientCertificateName]: 'client',
  [caNames.agent.current]: 'agent_ca',
  [caNames.etcd.current]: 'etcd_ca',
  [caNames.peer.current]: 'peer_ca',
};

export function nodeMetrics(facts: MetricInputs): MetricTable {
  const { agent, spec, assessment, memory, load, disks, space } = facts;
  const running = assessment?.observation.endpoints.find(({ node }) => node === spec.node)?.status?.version;
  const lifetimes = [...certificateLifetimes(facts)];
  return {
    build_info: [
      'The versions of the agent and of the running etcd. Always 1.',
      [[{ version: agent.version, etcd_version: running ?? 'unknown' }, 1]],
    ],
    start_time_seconds: ['When the agent started.', msToSeconds(agent.startedAt.getTime())],
    process_resident_memory_bytes: ['Resident memory of the agent.', agent.rssBytes],
    process_cpu_seconds_total: ['CPU time that the agent has used.', agent.cpuMicros / 1e6],
    certificate_expiry_timestamp_seconds: [
      'When the certificate expires.',
      lifetimes.map(([certificate, { notAfter }]) => [{ certificate }, msToSeconds(notAfter.getTime())]),
    ],
    certificate_renewal_timestamp_seconds: [
      'When renewing the certificate becomes urgent.',
      lifetimes.map(([certificate, validity]) => [
        { certificate },
        msToSeconds(expiryUrgentFromMs(validity)),
      ]),
    ],
    host_memory_total_bytes: ["The host's memory.", memory?.totalBytes],
    host_memory_available_bytes: ['Memory that programs can use without swapping.', memory?.availableBytes],
    host_load_per_cpu: ['The highest of the 1, 5 and 15-minute load averages, per CPU.', load?.perCpu],
    host_cpus: ['Number of CPUs.', load?.cpus],
    host_cpu_busy_ratio: [
      'The share of CPU time that was not idle since the previous reading.',
      load?.busyRatio,
    ],
    host_disk_operations_total: [
      "Operations completed by the host's disks.",
      [
        [{ operation: 'read' }, disks?.reads],
        [{ operation: 'write' }, disks?.writes],
      ],
    ],
    host_filesystem_size_bytes: [
      'Size of the file system that holds the directory.',
      space.map(({ volume, sizeBytes }) => [{ volume }, sizeBytes]),
    ],
    host_filesystem_available_bytes: [
      'Free space on the file system that holds the directory.',
      space.map(({ volume, availableBytes }) => [{ volume }, availableBytes]),
    ],
  };
}

/** Returns the lifetimes by label. Among a CA's current, previous and loaded certificates, the first to expire counts. */
export function certificateLifetimes({
  certificates = [],
  monitor,
}: MetricInputs): Map<string, CertificateLifetime> {
  const found = new Map([['monitor', monitor]]);
  for (const { name, notBefore, notAfter } of certificates) {
    const label = certificateLabels[currentCertificateName(name)];
    const validity = {
      notBefore: new Date(notBefore),
      notAfter: new Date(notAfter),
    };
    if (label !== undefined && validity.notAfter <= (found.get(label) ?? validity).notAfter)
      found.set(label, validity);
  }
  return found;
}
