/** Opens read-only connections to the members of a cluster that this coordinator does not manage. */
import { get as getHttp } from 'node:http';
import { get as getHttps } from 'node:https';
import { connectForeignEtcd, type ForeignEtcdClient } from '@etcd-agent/etcd';
import { grpcStream, openGrpcClient } from '@etcd-agent/platform';
import { httpGet } from '../../../cluster/members/http-get-text.js';
import type { ForeignConnection } from './connection.js';

type Credentials = Omit<ForeignConnection, 'endpoints'>;

/** Large enough for a page of keys with their values, or for a listing of the v2 store. */
const responseBytesMax = 64 * 1024 * 1024;

/** Starts connecting to one endpoint. The client does not reconnect, and the caller must close it. */
export function openForeignClient(
  endpoint: string,
  { tls, login }: Credentials,
  deadlineMs = 10_000,
): ForeignEtcdClient {
  const channel = openGrpcClient({ endpoint, ...tls, responseBytesMax });
  return connectForeignEtcd({ endpoint, login, deadlineMs }, channel, (call, signal) =>
    grpcStream({ endpoint, ...tls, ...call }, signal),
  );
}

/** Sends a GET request, for example for /version or /metrics. Rejects if there is no complete response in time. */
export function httpGetForeignEndpoint(
  url: string,
  { tls }: Credentials,
  deadlineMs = 10_000,
): Promise<{ readonly status: number; readonly body: string }> {
  const get = url.startsWith('https:') ? getHttps : getHttp;
  return httpGet(get, url, tls, { msMax: deadlineMs, bytesMax: responseBytesMax });
}

export type V2Store =
  | { readonly kind: 'disabled' }
  | { readonly kind: 'served'; readonly keys: number }
  | { readonly kind: 'unknown'; readonly reason: string };

interface V2Node {
  readonly nodes?: readonly V2Node[];
}

/** Counts the keys and empty directories that the v2 API serves. A member with that API disabled may still store some. */
export async function readV2Store(
  endpoint: string,
  credentials: Credentials,
  deadlineMs?: number,
): Promise<V2Store> {
  const count = (nodes: readonly V2Node[] = []): number =>
    nodes.reduce((sum, each) => sum + Math.max(1, count(each.nodes)), 0);
  try {
    const { status, body } = await httpGetForeignEndpoint(
      `${endpoint}/v2/keys/?recursive=true`,
      credentials,
      deadlineMs,
    );
    if (status === 404) {
      // A peer port can serve the v3 API, but never the v2 API. Only peer ports serve /members.
      const isPeer =
        (await httpGetForeignEndpoint(`${endpoint}/members`, credentials, deadlineMs)).status === 200;
      return isPeer ? { kind: 'unknown', reason: 'the endpoint is a peer URL' } : { kind: 'disabled' };
    }
    if (status !== 200) return { kind: 'unknown', reason: `HTTP status ${status}` };
    return { kind: 'served', keys: count((JSON.parse(body) as { node?: V2Node }).node?.nodes) };
  } catch (error) {
    return {
      kind: 'unknown',
      reason: error instanceof SyntaxError ? 'the response is not JSON' : (error as Error).message,
    };
  }
}
