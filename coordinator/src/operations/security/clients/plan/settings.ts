/** Generates configuration snippets for etcd clients, listing the endpoints and TLS file paths. Performs no I/O. */
import { patroniHostsSetting } from '../../../../cluster/patroni/plan/hosts-setting.js';
import { urlHostAndPort } from '../../../../store/topology/addresses.js';

export const clientPrograms = ['kube-apiserver', 'patroni', 'prometheus'] as const;
export type ClientProgram = (typeof clientPrograms)[number];

export interface ClientTlsFiles {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

export const clientTlsFileNames: ClientTlsFiles = {
  ca: 'ca.pem',
  certificate: 'client.pem',
  key: 'client-key.pem',
};

/** Written alongside the TLS files if an application other than Patroni logs in with a password. */
export const passwordFileName = 'password';

/** For each supported client program, the directory where its TLS files should be installed. */
export const clientTlsDirectories: Readonly<Record<ClientProgram, string>> = {
  'kube-apiserver': '/etc/kubernetes/etcd',
  patroni: '/etc/patroni/etcd',
  prometheus: '/etc/prometheus/etcd',
};

/** Returns a program's etcd configuration snippet, given the application name and the client URLs of all members. `login` is YAML for Patroni. */
export function clientConfigSnippet(
  program: ClientProgram,
  name: string,
  endpoints: readonly string[],
  login = `# If authentication is enabled, set the credentials of an etcd user:\n# username: ${name}\n# password: ...`,
): string {
  const at = (name: string) => `${clientTlsDirectories[program]}/${name}`;
  const { ca, certificate, key } = clientTlsFileNames;
  return {
    'kube-apiserver': [
      `--etcd-servers=${endpoints.join(',')}`,
      `--etcd-cafile=${at(ca)}`,
      `--etcd-certfile=${at(certificate)}`,
      `--etcd-keyfile=${at(key)}`,
    ],
    patroni: [
      'etcd3:',
      `  ${patroniHostsSetting(endpoints)}`,
      '  protocol: https',
      `  cacert: ${at(ca)}`,
      `  cert: ${at(certificate)}`,
      `  key: ${at(key)}`,
      login.trimEnd().replace(/^/gm, '  '),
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
      `      - targets: [${endpoints.map((url) => `'${urlHostAndPort(url)}'`).join(', ')}]`,
    ],
  }[program].join('\n');
}
