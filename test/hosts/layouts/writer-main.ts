/**
 * The process behind `Writer`. Each input line is a `EtcdClientConfig` as JSON, which applies from the next attempt. It writes
 * numbered keys through the endpoints in turn, retries on the next endpoint, and prints one `WriteReport` per attempt. Every
 * attempt opens a new connection, so that a certificate problem shows at once.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { connect } from 'node:http2';
import https from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdClientConfig } from './layout.js';

export interface WriteReport {
  readonly key: string;
  readonly endpoint: string;
  readonly error?: string;
  /** No further attempt is made for this key. */
  readonly isFinal: boolean;
}

const attemptMsMax = 5_000;
/** Several elections on a busy machine. */
const retryMsMax = 45_000;
const pauseMs = 500;

const input = createInterface({ input: process.stdin }).on('close', () => process.exit());
let client!: EtcdClientConfig;
let token: string | undefined;
input.on('line', (line) => {
  client = JSON.parse(line) as EtcdClientConfig;
});
await once(input, 'line');

for (let number = 0, attempt = 0; ; number += 1) {
  const key = `${process.argv[2]}${String(number).padStart(6, '0')}`;
  const deadlineMs = performance.now() + retryMsMax;
  for (let isFinal = false; !isFinal; attempt += 1) {
    const endpoint = client.endpoints[attempt % client.endpoints.length]!;
    const error = await (client.gateway ? putJson : putGrpc)(endpoint, key).then(
      () => undefined,
      (cause: Error) => cause.message,
    );
    isFinal = error === undefined || performance.now() > deadlineMs;
    process.stdout.write(`${JSON.stringify({ key, endpoint, error, isFinal })}\n`);
    await sleep(pauseMs);
  }
}

function tlsOptions() {
  const { tls } = client;
  return tls && { ca: readFileSync(tls.cacert), cert: readFileSync(tls.cert), key: readFileSync(tls.key) };
}

async function putGrpc(endpoint: string, key: string): Promise<void> {
  const session = connect(endpoint, tlsOptions());
  try {
    await new Promise<void>((resolve, reject) => {
      session.on('error', reject);
      const call = session.request(
        {
          ':method': 'POST',
          ':path': '/etcdserverpb.KV/Put',
          'content-type': 'application/grpc',
          te: 'trailers',
        },
        { signal: AbortSignal.timeout(attemptMsMax) },
      );
      const conclude = ({ 'grpc-status': status, 'grpc-message': message }: http.IncomingHttpHeaders) => {
        if (status === '0') resolve();
        else if (status !== undefined) reject(new Error(String(message)));
      };
      call.on('response', conclude).on('trailers', conclude).on('error', reject);
      call.on('close', () => reject(new Error('the stream was closed'))).resume();
      // A gRPC frame with a PutRequest that has only field 1, the key.
      call.end(Buffer.concat([Buffer.of(0, 0, 0, 0, key.length + 2, 0x0a, key.length), Buffer.from(key)]));
    });
  } finally {
    session.destroy();
  }
}

/** Like Patroni, it keeps its token until etcd rejects it. */
async function putJson(endpoint: string, key: string): Promise<void> {
  const { login } = client;
  try {
    if (login !== undefined)
      token ??= (await post(endpoint, 'auth/authenticate', { name: login.user, password: login.password }))
        .token;
    await post(endpoint, 'kv/put', { key: btoa(key) });
  } catch (error) {
    if (/token|revision/.test((error as Error).message)) token = undefined;
    throw error;
  }
}

async function post(endpoint: string, method: string, body: object): Promise<{ token?: string }> {
  const request = (endpoint.startsWith('https:') ? https : http).request(`${endpoint}/v3/${method}`, {
    ...tlsOptions(),
    method: 'POST',
    agent: false,
    headers: token === undefined ? {} : { authorization: token },
    signal: AbortSignal.timeout(attemptMsMax),
  });
  request.on('error', () => {}).end(JSON.stringify(body));
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  const responseBody = await text(response);
  if (response.statusCode !== 200) throw new Error(responseBody);
  return JSON.parse(responseBody);
}
