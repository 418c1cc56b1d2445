/** What stands in the settings of programs that use etcd: with all members, and with the three files where that program has them. Pure. */

export const programs = ['kube-apiserver', 'patroni', 'prometheus'] as const;
export type Program = (typeof programs)[number];

export interface ClientFiles {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

export const fileNames: ClientFiles = { ca: 'ca.pem', certificate: 'client.pem', key: 'client-key.pem' };

/** Where the files are to be on the program's host. */
export const directories: Readonly<Record<Program, string>> = {
  'kube-apiserver': '/etc/kubernetes/etcd',
  patroni: '/etc/patroni/etcd',
  prometheus: '/etc/prometheus/etcd',
};

/** `name`: of the application. `endpoints`: URLs of all members. */
export function settingsFor(program: Program, name: string, endpoints: readonly string[]): string {
  const at = (name: string) => `${directories[program]}/${name}`;
  const { ca, certificate, key } = fileNames;
  const hosts = endpoints.map((url) => new URL(url).host);
  return {
    'kube-apiserver': [
      `--etcd-servers=${endpoints.join(',')}`,
      `--etcd-cafile=${at(ca)}`,
      `--etcd-certfile=${at(certificate)}`,
      `--etcd-keyfile=${at(key)}`,
    ],
    patroni: [
      'etcd3:',
      `  hosts: ${hosts.map((host) => (host.startsWith('[') ? `'${host}'` : host)).join(',')}`,
      '  protocol: https',
      `  cacert: ${at(ca)}`,
      `  cert: ${at(certificate)}`,
      `  key: ${at(key)}`,
      '  # With access control on, those of a user of etcd:',
      `  # username: ${name}`,
      '  # password: ...',
    ],
    prometheus: [
      'scrape_configs:',
      '  - job_name: etcd',
      '    scheme: https',
      '    tls_config:',
      `      ca_file: ${at(ca)}`,
      `      cert_file: ${at(certificate)}`,
      `      key_file: ${at(key)}`,
      '    static_configs:',
      `      - targets: [${hosts.map((host) => `'${host}'`).join(', ')}]`,
    ],
  }[program].join('\n');
}
