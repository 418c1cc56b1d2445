/** Checks how the members treat an application's certificate, without inferring a rejection from a timeout. */
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { describeOutcome, etcdctlTimeouts, runProgram, type TestCluster } from '../../support/index.js';
import type { EtcdCredentials } from './etcd-access.js';

/** File paths, named like etcdctl's variables. */
export type ClientTlsFiles = Readonly<Record<'ETCDCTL_CACERT' | 'ETCDCTL_CERT' | 'ETCDCTL_KEY', string>>;

/** `rejected` means that the TLS connection failed, and `denied` that the user lacks the permission. */
type Access = 'ok' | 'denied' | 'rejected';

/** Runs `certs client`. Calling it again with the same name overwrites the files. */
export async function issueClientCertificate(
  cluster: TestCluster,
  name: string,
  ...flags: string[]
): Promise<ClientTlsFiles> {
  const directory = join(cluster.dir, name);
  await cluster.must(['certs', 'client', name, '--out', directory, ...flags]);
  return {
    ETCDCTL_CACERT: join(directory, 'ca.pem'),
    ETCDCTL_CERT: join(directory, 'client.pem'),
    ETCDCTL_KEY: join(directory, 'client-key.pem'),
  };
}

/** Reads `key` from each member with etcdctl. */
export function probeReadAccess(
  { nodes, binaries }: TestCluster,
  files: ClientTlsFiles,
  key = 'app/x',
): Promise<Access[]> {
  const credentials = {
    ca: readFileSync(files.ETCDCTL_CACERT, 'utf8'),
    cert: readFileSync(files.ETCDCTL_CERT, 'utf8'),
    key: readFileSync(files.ETCDCTL_KEY, 'utf8'),
  };
  return Promise.all(
    nodes.map(async ({ clientURL }): Promise<Access> => {
      // etcdctl would retry a failed handshake until its timeout.
      if (!(await acceptsTls(clientURL, credentials))) return 'rejected';
      const env = { ...files, ...etcdctlTimeouts, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: clientURL };
      const outcome = await runProgram(binaries.etcdctl, ['get', key], { env });
      if (outcome.code === 0) return 'ok';
      if (outcome.stderr.includes('permission denied')) return 'denied';
      throw new Error(`etcdctl ${describeOutcome(outcome)}`);
    }),
  );
}

/** Whether a client or peer port answers a request on a new connection. Throws if the port is closed. */
export function acceptsTls(url: string, credentials: EtcdCredentials): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const request = get(`${url}/version`, { ...credentials, agent: false }, (response) =>
      resolve(response.resume().statusCode === 200),
    );
    request.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'ECONNREFUSED' ? reject(error) : resolve(false),
    );
  });
}
