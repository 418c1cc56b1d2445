/** A loopback gRPC server for code that opens its own connection to etcd. */
import { once } from 'node:events';
import {
  createSecureServer,
  createServer,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { ProtobufMessage } from '@etcd-agent/etcd';
import { createCsr, generateKey } from '@etcd-agent/pki';
import { onTestFinished } from 'vitest';
import type { Cluster } from '../cluster/record/open-cluster.js';
import { issueMemberCertificate } from '../store/ca/issue.js';
import { readAuthority } from '../store/ca/signing-authority.js';

const frameHeadBytes = 5;

/** Returns the server's URL. Methods without a handler or a result respond with an empty message. */
export async function serveGrpc(
  handlers: Record<string, (request: ProtobufMessage) => unknown>,
  { status = '0', tls }: { status?: string; tls?: { key: string; cert: string } } = {},
): Promise<string> {
  const respond = async (request: Http2ServerRequest, response: Http2ServerResponse) => {
    const message = new ProtobufMessage((await buffer(request)).subarray(frameHeadBytes));
    const result = handlers[request.url.split('/').at(-1)!]?.(message);
    const body = result instanceof Uint8Array ? result : new Uint8Array();
    const head = Buffer.alloc(frameHeadBytes);
    head.writeUInt32BE(body.length, 1);
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': status });
    response.end(Buffer.concat([head, body]));
  };
  const server = tls === undefined ? createServer(respond) : createSecureServer(tls, respond);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Issues a member certificate for 127.0.0.1. */
export async function loopbackCredentials({ state, topology, nodeAddresses }: Cluster) {
  const now = new Date();
  const node = { ...nodeAddresses[0]!, address: '127.0.0.1' };
  const key = await generateKey(topology.pkiSettings.leaf.key);
  const request = await createCsr({ key, subject: { CN: node.name, names: [] } });
  const ca = await readAuthority(state, 'etcd', now);
  const cert = await issueMemberCertificate(
    ca,
    topology.pkiSettings,
    { node, purpose: 'etcd', request },
    now,
  );
  return { ca: ca.trusted, cert, key };
}
