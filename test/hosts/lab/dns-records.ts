/** Controls name resolution in the lab, through the hosts file of each host and of the coordinator's namespace. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LabHost } from './host.js';
import { labNamespace, namespaceConfig } from './paths.js';

/** IP addresses by name. */
export type DnsRecords = Readonly<Record<string, string>>;

/** An unused address in the lab's subnet. A name that is not in the hosts file times out, as in a DNS outage. */
const resolver = 'nameserver 192.168.124.250\noptions timeout:3 attempts:1\n';

export function setHostRecords(host: LabHost, records: DnsRecords): void {
  host.write('/etc/resolv.conf', resolver);
  host.write('/etc/hosts', hostsFile(records));
}

/** Sets the records for the coordinator and the applications. */
export function setClientRecords(records: DnsRecords): void {
  const dir = namespaceConfig(labNamespace);
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'resolv.conf'), resolver);
  writeFileSync(join(dir, 'hosts'), hostsFile(records));
}

function hostsFile(records: DnsRecords): string {
  return Object.entries({ localhost: '127.0.0.1', ...records })
    .map(([name, address]) => `${address} ${name}\n`)
    .join('');
}
