/** Accesses a cluster's etcd members with the operator's credentials, over gRPC and the JSON gateway. */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { connectEtcd, type EtcdAdmin } from '@etcd-agent/etcd';
import {
  describeOutcome,
  etcdctlTimeouts,
  type RunningProgram,
  runProgram,
  startProgram,
  type TestCluster,
  type TestNode,
  waitFor,
} from '../../support/index.js';

export interface EtcdCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Reads the files that `coordinator env` names. */
export async function etcdCredentials(cluster: TestCluster): Promise<EtcdCredentials> {
  const variables = await cluster.etcdctlVariables();
  const text = (name: string) => readFileSync(variables[name]!, 'utf8');
  return { ca: text('ETCDCTL_CACERT'), cert: text('ETCDCTL_CERT'), key: text('ETCDCTL_KEY') };
}

/** Runs etcdctl against one node and returns its stdout. Throws on failure. */
export async function etcdctl(
  cluster: TestCluster,
  through: TestNode,
  args: readonly string[],
): Promise<string> {
  const env = {
    ...(await cluster.etcdctlVariables()),
    ...etcdctlTimeouts,
    ETCDCTL_ENDPOINTS: through.clientURL,
  };
  const outcome = await runProgram(cluster.binaries.etcdctl, args, { env, timeoutMs: 90_000 });
  if (outcome.code !== 0) throw new Error(`etcdctl ${args.join(' ')} ${describeOutcome(outcome)}`);
  return outcome.stdout;
}

/** Starts one watch per node, which runs until its member exits. Returns once every watch has received an event. */
export async function watchKeys(
  cluster: TestCluster,
  nodes: readonly TestNode[],
): Promise<readonly RunningProgram[]> {
  const variables = await cluster.etcdctlVariables();
  const watches = nodes.map((node) =>
    startProgram(cluster.binaries.etcdctl, ['watch', 'watched'], {
      env: { ...variables, ETCDCTL_ENDPOINTS: node.clientURL },
    }),
  );
  await waitFor('every watch to receive an event', async () => {
    await etcdctl(cluster, nodes[0]!, ['put', 'watched', 'once more']);
    return watches.every((watch) => watch.stdout() !== '');
  });
  return watches;
}

/**
 * Temporary refusals. etcd rejects membership changes for a few seconds after a member joins. It also rejects a member
 * whose peer URL was added and removed within the same second, because it would get the removed member's ID.
 */
const transientErrors = /unhealthy cluster|member not found/;

/** Runs `etcdctl member ...` and retries temporary refusals. */
export async function changeMembers(
  cluster: TestCluster,
  through: TestNode,
  ...args: string[]
): Promise<void> {
  let refusal = '';
  await waitFor(
    `etcdctl member ${args.join(' ')}`,
    () =>
      etcdctl(cluster, through, ['member', ...args]).then(
        () => true,
        (error: Error) => {
          refusal = error.message;
          if (!transientErrors.test(refusal)) throw error;
          return false;
        },
      ),
    30_000,
    200,
  ).catch((error: Error) => {
    throw new Error(`${error.message}\n${refusal}`);
  });
}

/** Runs `query` on a new connection to one member, then closes the connection. */
export async function withEtcdAdmin<T>(
  cluster: TestCluster,
  node: TestNode,
  query: (admin: EtcdAdmin) => Promise<T>,
): Promise<T> {
  const credentials = await etcdCredentials(cluster);
  const admin = await connectEtcd({ endpoint: node.clientURL, ...credentials, deadlineMs: 3_000 });
  try {
    return await query(admin);
  } finally {
    admin.close();
  }
}

/** Raises an alarm through the JSON gateway, because etcdctl can only disarm alarms. */
export async function raiseAlarm(
  cluster: TestCluster,
  through: TestNode,
  type: 'NOSPACE' | 'CORRUPT',
  memberId: string,
): Promise<void> {
  const gateway = cluster.binaries.version.startsWith('3.3.') ? 'v3beta' : 'v3';
  const body = JSON.stringify({
    action: 'ACTIVATE',
    memberID: BigInt(`0x${memberId}`).toString(),
    alarm: type,
  });
  const url = `${through.clientURL}/${gateway}/maintenance/alarm`;
  const status = await send(cluster, url, 'POST', body);
  if (status !== 200) throw new Error(`raising ${type} through ${through.name}: HTTP ${status}`);
}

/** Sets or deletes a key through the v2 API, as flannel does. Returns the HTTP status code. */
export function requestV2(
  cluster: TestCluster,
  { clientURL }: Pick<TestNode, 'clientURL'>,
  method: 'PUT' | 'DELETE',
  path: string,
): Promise<number | undefined> {
  return send(cluster, `${clientURL}/v2/keys/${path}`, method, method === 'PUT' ? 'value=x' : '');
}

async function send(
  cluster: TestCluster,
  url: string,
  method: string,
  body: string,
): Promise<number | undefined> {
  const options = {
    ...{ method, timeout: 60_000, agent: false },
    ...(await etcdCredentials(cluster)),
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
  };
  return new Promise((resolve, reject) => {
    const call = request(url, options, (response) => {
      response.resume();
      response.on('end', () => resolve(response.statusCode));
    });
    call.on('error', reject);
    call.on('timeout', () => call.destroy(new Error(`${url} timed out`)));
    call.end(body);
  });
}
