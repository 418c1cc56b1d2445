/** One write over a new connection, with etcdctl (Go, gRPC) or curl (OpenSSL, the JSON gateway). */
import { join } from 'node:path';
import { runProgram } from '../../../support/index.js';
import type { ServingMember } from '../inspector.js';

/** A deployed copy of the files of `certs client`. */
export interface DeployedClient {
  readonly name: string;
  readonly dir: string;
  readonly caFile: string;
}

interface Request {
  readonly client: DeployedClient;
  readonly member: ServingMember;
  readonly etcdctl: string;
  readonly key: string;
  readonly seconds: number;
}

export interface ConnectionAttempt {
  /** `connected`: TLS succeeded, but this client cannot log in with this tool. `unavailable` includes a closed connection. */
  readonly result: 'written' | 'connected' | 'rejected' | 'unavailable';
  readonly output: string;
}

export const password = 'secret';
/** The application that has no common name and logs in with a password. */
export const gatewayUser = 'patroni';
export const clientTools = { etcdctl: withEtcdctl, curl: withCurl };
export type ClientTool = keyof typeof clientTools;

const rejection = /x509:|tls: (?!use of closed)|alert|curl: \((58|60|77)\)|permission denied/;

async function withEtcdctl({ client, member, etcdctl, key, seconds }: Request): Promise<ConnectionAttempt> {
  const env = {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: member.clientURL,
    ETCDCTL_CACERT: client.caFile,
    ETCDCTL_CERT: join(client.dir, 'client.pem'),
    ETCDCTL_KEY: join(client.dir, 'client-key.pem'),
    ETCDCTL_DIAL_TIMEOUT: `${seconds}s`,
    ETCDCTL_COMMAND_TIMEOUT: `${seconds}s`,
  };
  const { code, stderr } = await runProgram(etcdctl, ['put', key, 'x'], { env });
  return attempt(
    stderr,
    code === 0,
    client.name === gatewayUser && /etcdserver: (user|permission)/.test(stderr),
  );
}

async function withCurl({ client, member, key, seconds }: Request): Promise<ConnectionAttempt> {
  const post = async (path: string, body: object, ...more: string[]) => {
    const { stdout, stderr } = await runProgram('curl', [
      ...['-qsS', '--max-time', String(seconds), '--cacert', client.caFile],
      ...['--cert', join(client.dir, 'client.pem'), '--key', join(client.dir, 'client-key.pem')],
      ...['--data', JSON.stringify(body), ...more],
      `${member.clientURL}/${member.version.startsWith('3.3.') ? 'v3beta' : 'v3'}/${path}`,
    ]);
    return stdout + stderr;
  };
  const put = (...more: string[]) => post('kv/put', { key: btoa(key) }, ...more);
  let output = await put();
  if (output.includes('user name is empty')) {
    output = await post('auth/authenticate', { name: client.name, password });
    const token = /"token":\s*"([^"]+)"/.exec(output)?.[1];
    if (token !== undefined) output = await put('--header', `Authorization: ${token}`);
  }
  // With authentication on, the gateway refuses every certificate that has a common name.
  return attempt(
    output,
    output.includes('"revision"'),
    client.name !== gatewayUser && output.includes('CommonName of client'),
  );
}

function attempt(output: string, isWritten: boolean, isConnected: boolean): ConnectionAttempt {
  const failure = rejection.test(output) ? 'rejected' : 'unavailable';
  return { result: isWritten ? 'written' : isConnected ? 'connected' : failure, output: output.trim() };
}
