/**
 * An enrolled agent's listener: authentication, authorization and malformed messages. The agent must keep serving its
 * coordinator throughout.
 */
import { readFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { DialError, type LinkChannel, probeListen } from '@etcd-agent/platform';
import {
  agentMethods,
  closeCodes,
  linkPaths,
  rpcFaultCodes,
  rpcLimits,
  subprotocols,
} from '@etcd-agent/protocol';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  agentTlsIdentity,
  coordinatorTlsIdentity,
  describeOutcome,
  dialRaw,
  selfSignedIdentity,
  type TestCluster,
  type TestNode,
  type TlsIdentity,
  testCluster,
  waitFor,
} from '../support/index.js';

let cluster: TestCluster;
let target: TestNode;
let peer: TestNode;
let pidBefore = 0;

beforeAll(async () => {
  cluster = await testCluster({ names: ['etcd0', 'etcd1'] });
  [target, peer] = cluster.nodes as [TestNode, TestNode];
  await cluster.prepare();
  const outcome = await cluster.coordinator(['check']);
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
  pidBefore = target.agentPid;
});

// After every test, the same agent process must still answer the coordinator.
afterEach(async () => {
  const link = await dial(coordinatorTlsIdentity(cluster));
  expect(await sendRequest(link, 'agent.hello', { coordinatorVersion: 'x' })).toMatchObject({
    result: { node: 'etcd0' },
  });
  link.close(1000, '');
  expect(target.agentPid).toBe(pidBefore);
  expect(target.agentIsRunning).toBe(true);
});

const dial = (tlsFiles: TlsIdentity, path: string = linkPaths.link, frameBytesMax?: number) =>
  dialRaw(
    target.ports.agent,
    path,
    path === linkPaths.enrolment ? subprotocols.enrolment : subprotocols.link,
    tlsFiles,
    frameBytesMax,
  );

interface RpcResponse {
  readonly id: number;
  readonly result?: Record<string, unknown>;
  readonly error?: { readonly code: number; readonly message: string };
}

let nextId = 1;
function sendRequest(
  link: LinkChannel,
  method: string,
  params: unknown,
  id = nextId++,
): Promise<RpcResponse> {
  return new Promise((resolve, reject) => {
    link.onClose((code, reason) => reject(new Error(`closed with ${code} ${reason}`)));
    link.onFrame((text) => {
      const response = JSON.parse(text) as RpcResponse;
      if (response.id === id) resolve(response);
    });
    link.send(JSON.stringify({ jsonrpc: '2.0', id, method, params }));
  });
}

/** Sends `text` on a new link and returns the agent's close code. */
async function closeAfter(text: string, frameBytesMax?: number): Promise<number> {
  const link = await dial(coordinatorTlsIdentity(cluster), linkPaths.link, frameBytesMax);
  return new Promise((resolve) => {
    link.onClose(resolve);
    link.onFrame(() => {});
    link.send(text);
  });
}

async function refusal(
  tlsFiles: TlsIdentity,
  path?: string,
): Promise<{ status: number | undefined; message: string }> {
  const outcome = await dial(tlsFiles, path).then(
    (link) => link.close(1000, ''),
    (error: unknown) => error,
  );
  if (outcome instanceof DialError && outcome.stage === 'refused')
    return { status: outcome.status, message: outcome.message };
  throw new Error(`not refused: ${String(outcome)}`);
}

describe("another agent's certificate", () => {
  it('may call peer.whoami, but no coordinator-only method', async () => {
    const link = await dial(agentTlsIdentity(peer));
    expect(await sendRequest(link, 'peer.whoami', {})).toMatchObject({
      result: { sourceAddress: '127.0.0.1' },
    });
    const forbidden = Object.entries(agentMethods).filter(
      ([, { roles }]) => !(roles as readonly string[]).includes('peer'),
    );
    expect(forbidden.length).toBeGreaterThan(8);
    for (const [method] of forbidden) {
      const { error } = await sendRequest(link, method, {});
      expect(error, method).toMatchObject({
        code: rpcFaultCodes.unauthorised,
        message: `role peer may not call ${method}`,
      });
    }
    link.close(1000, '');
    await waitFor('the log to name the caller', () =>
      /"caller":"peer etcd1".*"kind":"unauthorised"/.test(target.agentLog()),
    );
  });

  it('is refused at the enrolment endpoint', async () => {
    const link = await dial(agentTlsIdentity(peer), linkPaths.enrolment);
    const { error } = await sendRequest(link, 'enrolment.prove', {
      cluster: 'test',
      node: 'etcd0',
      tokenId: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
      agentCa: agentTlsIdentity(peer).agentCa,
      proof: 'a'.repeat(64),
    });
    expect(error).toMatchObject({
      code: rpcFaultCodes.refused,
      message: 'the agent refused the enrolment; see its log for the reason',
    });
    await waitFor('the reason in the log', () =>
      target.agentLog().includes('there is no join token on this host'),
    );
  });
});

describe('a connection', () => {
  it('with a certificate from an unknown CA is rejected with the reason', async () => {
    expect(await refusal(await selfSignedIdentity())).toEqual({
      status: 401,
      message: expect.stringMatching(
        /^the client certificate was not issued by this cluster's agent CA \(.+\)$/,
      ),
    });
  });

  it('from a coordinator with the same cluster name but another CA is rejected', async () => {
    const stateDir = join(cluster.dir, 'elsewhere');
    await cluster.must(['init', '-f', cluster.topologyFile], { stateDir });
    const read = (name: string) => readFileSync(join(stateDir, 'link', name), 'utf8');
    const tlsFiles = { certificate: read('coordinator.pem'), key: read('coordinator-key.pem') };
    expect((await refusal(tlsFiles)).status).toBe(401);
  });

  it("with this cluster's etcd client certificate is rejected, because its CA differs", async () => {
    const read = (name: string) => readFileSync(join(cluster.stateDir, 'admin', name), 'utf8');
    const tlsFiles = { certificate: read('etcd-client.pem'), key: read('etcd-client-key.pem') };
    expect((await refusal(tlsFiles)).status).toBe(401);
  });

  it('that upgrades on another path gets 404, even with the coordinator certificate', async () => {
    expect((await refusal(coordinatorTlsIdentity(cluster), '/metrics')).status).toBe(404);
  });
});

describe('a message', () => {
  it.each([
    ['not JSON', 'hello'],
    ['truncated JSON', '{"jsonrpc":"2.0","id":1,"method":"agent.hello"'],
    ['an empty frame', ''],
    ['a batch', '[{"jsonrpc":"2.0","id":1,"method":"peer.whoami","params":{}}]'],
    ['no id', '{"jsonrpc":"2.0","method":"peer.whoami","params":{}}'],
    ['a string id', '{"jsonrpc":"2.0","id":"1","method":"peer.whoami","params":{}}'],
    ['JSON-RPC 1.0', '{"jsonrpc":"1.0","id":1,"method":"peer.whoami","params":{}}'],
    ['an unsolicited response', '{"jsonrpc":"2.0","id":1,"result":{}}'],
    ['an unknown field', '{"jsonrpc":"2.0","id":1,"method":"peer.whoami","params":{},"as":"root"}'],
    [
      'an overlong method name',
      JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'x'.repeat(65), params: {} }),
    ],
  ])('that is malformed (%s) closes the link', async (_what, text) => {
    expect(await closeAfter(text)).toBe(closeCodes.malformed);
  });

  it('that exceeds the frame size limit closes the link with code 1009', async () => {
    const big = JSON.stringify({
      jsonrpc: '2.0',
      id: 1,
      method: 'pki.replace',
      params: { etcd: 'x'.repeat(rpcLimits.frameBytesMax) },
    });
    // 1009: message too big (RFC 6455 section 7.4.1).
    expect(await closeAfter(big, 2 * rpcLimits.frameBytesMax)).toBe(1009);
  });

  it('with an unknown method or an Object.prototype name gets an error, and the link stays open', async () => {
    const link = await dial(coordinatorTlsIdentity(cluster));
    for (const method of ['exec', 'node.exec', 'constructor', '__proto__', 'toString', 'enrolment.prove']) {
      expect((await sendRequest(link, method, {})).error, method).toMatchObject({
        code: rpcFaultCodes.unknownMethod,
        message: `unknown method ${method}`,
      });
    }
    expect(await sendRequest(link, 'peer.whoami', {})).toHaveProperty('result');
    link.close(1000, '');
  });

  it.each([
    ['spec.apply', {}],
    ['etcd.start', { bootstrapId: '../../etc' }],
    ['etcd.quarantine', { bootstrapId: 7 }],
    ['pki.replace', { certificates: { etcdCa: 'x', etcd: 'x', peerCa: 'x', peer: 'x' }, rollBack: true }],
    ['pki.request', { key: { algo: 'rsa', size: 512 } }],
    ['preflight.begin', { dataDir: '/var/lib/../../etc', client: {}, peer: {}, nonce: '' }],
    ['node.observe', { verbose: true }],
  ])('with invalid parameters for %s gets an error and starts nothing', async (method, params) => {
    const link = await dial(coordinatorTlsIdentity(cluster));
    const { error } = await sendRequest(link, method, params);
    expect(error?.code).toBe(rpcFaultCodes.invalidParams);
    expect(error?.message).toMatch(new RegExp(`^invalid parameters for ${method.replace('.', '\\.')}: `));
    link.close(1000, '');
    expect(target.etcdPid()).toBeUndefined();
  });

  it('that asks to start etcd before the agent has a member configuration is refused', async () => {
    const link = await dial(coordinatorTlsIdentity(cluster));
    const { error } = await sendRequest(link, 'etcd.start', {
      bootstrapId: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
    });
    expect(error).toMatchObject({ code: rpcFaultCodes.refused });
    link.close(1000, '');
    expect(target.etcdPids()).toEqual([]);
  });
});

describe('too many concurrent requests', () => {
  it('on one link get a busy error beyond the limit', async () => {
    const link = await dial(coordinatorTlsIdentity(cluster));
    const count = 3 * rpcLimits.requestsInFlightMax;
    const responses: RpcResponse[] = [];
    const all = new Promise<void>((resolve, reject) => {
      link.onClose((code) => reject(new Error(`closed with ${code}`)));
      link.onFrame((text) => {
        responses.push(JSON.parse(text) as RpcResponse);
        if (responses.length === count) resolve();
      });
    });
    for (let id = 1; id <= count; id += 1)
      link.send(JSON.stringify({ jsonrpc: '2.0', id, method: 'node.observe', params: {} }));
    await all;
    const busy = responses.filter(({ error }) => error?.code === rpcFaultCodes.busy);
    expect(busy.length).toBeGreaterThan(0);
    expect(responses.filter(({ result }) => result !== undefined).length).toBeGreaterThanOrEqual(
      rpcLimits.requestsInFlightMax,
    );
    link.close(1000, '');
  });
});

describe('a caller that disconnects', () => {
  it('at any point during connection setup does not crash the agent', async () => {
    const { certificate, key } = coordinatorTlsIdentity(cluster);
    const upgrade = [
      `GET ${linkPaths.link} HTTP/1.1`,
      'Host: x',
      'Connection: Upgrade',
      'Upgrade: websocket',
      'Sec-WebSocket-Version: 13',
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
      `Sec-WebSocket-Protocol: ${subprotocols.link}`,
      '\r\n',
    ].join('\r\n');
    const nonce = 'a'.repeat(32);
    const at = (port: number) => ({ host: '127.0.0.1', port });
    const begin = {
      dataDir: target.dataDir,
      client: at(target.ports.client),
      peer: at(target.ports.peer),
      nonce,
    };
    const targets = [{ node: 'etcd1', door: 'agent', endpoint: at(peer.ports.agent) }];
    const frames = [
      frameOf('node.observe', {}),
      Buffer.concat([frameOf('preflight.begin', begin), frameOf('preflight.probe', { nonce, targets })]),
    ];
    const connectAndDrop = (index: number) =>
      new Promise<void>((resolve) => {
        const wire = connectTcp({ host: '127.0.0.1', port: target.ports.agent });
        const socket = connect({ socket: wire, cert: certificate, key, rejectUnauthorized: false });
        wire.on('error', () => {});
        socket.on('error', () => {});
        wire.on('close', () => resolve());
        const hangUp = () => (index % 2 === 0 ? wire.destroy() : wire.resetAndDestroy());
        socket.once('secureConnect', () => {
          socket.write(upgrade);
          socket.write(frames[index % 3 === 0 ? 0 : 1]!);
          const after = index % 12;
          if (after === 0) hangUp();
          else setTimeout(hangUp, (after - 1) * 4);
        });
      });
    for (let round = 0; round < 10; round += 1)
      await Promise.all(Array.from({ length: 12 }, (_, index) => connectAndDrop(index)));
    expect(target.agentLog()).not.toMatch(/TypeError|uncaught/i);
    // No temporary listener may remain on etcd's peer port.
    await waitFor(
      'the temporary listeners to close',
      async () => (await probeListen('127.0.0.1', target.ports.peer)).kind === 'free',
    );
  });
});

/** Client frames must be masked (RFC 6455 section 5.3). An all-zero mask leaves the payload unchanged. */
function frameOf(method: string, params: unknown): Buffer {
  const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: nextId++, method, params }));
  const length =
    body.length < 126
      ? Buffer.from([0x80 | body.length])
      : Buffer.from([0xfe, body.length >> 8, body.length & 255]);
  return Buffer.concat([Buffer.from([0x81]), length, Buffer.alloc(4), body]);
}
