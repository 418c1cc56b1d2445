import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { type AddressInfo, connect as connectTcp, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { LinkChannel, LinkLimits } from './link-channel.js';
import { DialError, type DialOptions, dialLink } from './link-client.js';
import { type LinkAdmission, type LinkServer, listenLink, type UpgradeRequest } from './link-server.js';

const limits: LinkLimits = {
  frameBytesMax: 64 * 1024,
  handshakeMsMax: 10_000,
  bufferedBytesMax: 256 * 1024,
  connectionsMax: 4,
  pingMs: 100,
};
/** For tests that wait for the handshake timeout. */
const shortHandshakeLimits: LinkLimits = { ...limits, handshakeMsMax: 2_000 };

let dir: string;
interface Pair {
  certificate: string;
  key: string;
}
let ca: Pair;
let other: Pair;
let server: Pair;
let client: Pair;

beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'link-'));
  ca = selfSigned('ca');
  other = selfSigned('other');
  server = signed('server', 'ca');
  client = signed('client', 'ca');
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

let running: LinkServer | undefined;
afterEach(async () => {
  vi.useRealTimers();
  await running?.close();
  running = undefined;
});

describe('a WebSocket connection over TLS', () => {
  it('carries frames in both directions and exports the same TLS key on both sides', async () => {
    const { arrived } = await serve();
    const channel = await dialLink(options());
    const remote = await arrived;
    expect(channel.exportKey('EXPORTER-test', 32)).toEqual(remote.exportKey('EXPORTER-test', 32));
    const received = new Promise<string>((resolve) => remote.onFrame(resolve));
    channel.send('hello');
    expect(await received).toBe('hello');
    const response = new Promise<string>((resolve) => channel.onFrame(resolve));
    remote.send('welcome');
    expect(await response).toBe('welcome');
    expect(remote.remoteAddress).toBe('127.0.0.1');
    channel.close(1000, '');
  });

  it('exports a different TLS key for each connection, which makes a relay detectable', async () => {
    await serve();
    const first = await dialLink(options());
    const second = await dialLink(options());
    expect(first.exportKey('EXPORTER-test', 32)).not.toEqual(second.exportKey('EXPORTER-test', 32));
  });

  it('stays open while pings are answered and closes when the listener shuts down', async () => {
    const { arrived } = await serve();
    const channel = await dialLink(options());
    await arrived;
    await new Promise((resolve) => setTimeout(resolve, 500));
    const closed = new Promise<number>((resolve) => channel.onClose((code) => resolve(code)));
    await running!.close();
    expect(await closed).toBe(1006);
  });

  it('rejects a client whose handshake finishes after the listener has closed', async () => {
    await serve();
    const { port, subprotocol } = options();
    const socket = connectTcp(port, '127.0.0.1');
    // Connections are accepted in order, so the listener has the first one when the second is open.
    await new Promise((resolve) => socket.once('connect', resolve));
    await dialLink(options());
    const closed = running!.close();
    const tls = { socket, cert: client.certificate, key: client.key, rejectUnauthorized: false };
    const ws = new WebSocket(`wss://127.0.0.1:${port}/link`, subprotocol, tls);
    onTestFinished(() => void socket.destroy());
    const outcome = await new Promise((resolve) => {
      ws.once('open', () => resolve('admitted')).once('error', () => resolve('rejected'));
    });
    expect(outcome).toBe('rejected');
    await closed;
  });

  it('is closed by the listener if a frame is too large', async () => {
    const { arrived } = await serve();
    const channel = await dialLink(options());
    await arrived;
    const closed = new Promise<number>((resolve) => channel.onClose((code) => resolve(code)));
    channel.send('x'.repeat(limits.frameBytesMax + 1));
    expect(await closed).toBe(1009);
  });
});

describe.each([
  ['listener', rawClient],
  ['client', rawServer],
])('the %s closes the WebSocket with code 1008 if a message arrives in too many pieces', (_side, connect) => {
  it.each([
    [16, 'delivered'],
    [17, 1008],
  ])('a message split into %i WebSocket fragments has the outcome %s', async (count, expected) => {
    const { ws, channel } = await connect();
    for (let n = 1; n <= count; n += 1) ws.send('x', { fin: n === count });
    expect(await outcomeOf(ws, channel)).toBe(expected);
  });

  it.each([
    [4_000, 'delivered'],
    [4_200, 1008],
  ])('a message split into %i TLS records has the outcome %s', async (count, expected) => {
    const { ws, socket, channel, masked } = await connect();
    const outcome = outcomeOf(ws, channel);
    // The header of a text frame with a 16-bit length. Clients must add a mask (RFC 6455 section 5.2).
    const header = [0x81, masked ? 0xfe : 0x7e, count >> 8, count & 0xff, ...(masked ? [0, 0, 0, 0] : [])];
    socket.write(Buffer.from(header));
    for (let n = 0; n < count && ws.readyState === ws.OPEN; n += 1)
      await new Promise((resolve) => socket.write('x', resolve));
    expect(await outcome).toBe(expected);
  });
});

describe('a failed connection attempt reports the stage at which it failed', () => {
  it('connect: nothing is listening', async () => {
    const error = await failure(dialLink({ ...options(), port: 1 }));
    expect(error).toMatchObject({ stage: 'connect', code: 'ECONNREFUSED' });
  });

  it("tls: the listener's certificate is from another CA", async () => {
    await serve();
    const error = await failure(
      dialLink({ ...options(), trust: { kind: 'ca', ca: other.certificate, accept: () => undefined } }),
    );
    expect(error.stage).toBe('tls');
  });

  it('identity: the certificate is valid but belongs to another node', async () => {
    await serve();
    const trust = { kind: 'ca', ca: ca.certificate, accept: () => 'this is etcd9' } as const;
    expect(await failure(dialLink({ ...options(), trust }))).toMatchObject({
      stage: 'identity',
      message: 'this is etcd9',
    });
  });

  it('refused: the listener does not trust the client certificate', async () => {
    await serve();
    const error = await failure(dialLink({ ...options(), certificate: other.certificate, key: other.key }));
    expect(error).toMatchObject({ stage: 'refused', status: 401 });
  });

  it('refused: the subprotocol does not match', async () => {
    await serve();
    const error = await failure(dialLink({ ...options(), subprotocol: 'etcd-agent.link.v0' }));
    expect(error).toMatchObject({ stage: 'refused', status: 401 });
  });

  it('stalled: the server accepts the connection but never responds', async () => {
    const { createServer } = await import('node:net');
    const unresponsive = createServer(() => {}).listen(0, '127.0.0.1');
    await new Promise((resolve) => unresponsive.once('listening', resolve));
    const { port } = unresponsive.address() as { port: number };
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const failed = vi.fn();
    dialLink({ ...options(), port }).catch(failed);
    // One deadline covers the whole handshake: it does not restart when TCP connects and TLS begins.
    vi.advanceTimersByTime(limits.handshakeMsMax - 1);
    await new Promise((resolve) => unresponsive.once('connection', (socket) => socket.once('data', resolve)));
    expect(failed).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(failed).toHaveBeenCalledWith(expect.objectContaining({ stage: 'stalled' }));
    unresponsive.close();
  });
});

it('a listener on :: accepts IPv6 and IPv4, and reports an IPv4 client by its IPv4 address', async () => {
  for (const host of ['::1', '127.0.0.1']) {
    const { arrived } = await serve(limits, '::');
    await dialLink({ ...options(), host });
    expect((await arrived).remoteAddress).toBe(host);
    await running!.close();
  }
});

it('a listener presents a replaced certificate to the next client', async () => {
  await serve();
  const renewed = signed('server2', 'ca');
  running!.replaceIdentity({ ...renewed, trustedCa: ca.certificate });
  const channel = await dialLink(options());
  expect(channel.peerCertificate?.toString('base64')).toBe(
    renewed.certificate.replace(/-----[^-]+-----|\s/g, ''),
  );
});

it('a client is no longer admitted once its CA has been replaced or removed', async () => {
  await serve();
  await dialLink(options());
  for (const trustedCa of [other.certificate, undefined]) {
    running!.replaceIdentity({ ...server, trustedCa });
    expect(await failure(dialLink(options()))).toMatchObject({ stage: 'refused', status: 401 });
  }
});

it('a client that never finishes the handshake is dropped at the configured timeout', async () => {
  const setSocketTimeout = vi.spyOn(Socket.prototype, 'setTimeout');
  onTestFinished(() => setSocketTimeout.mockRestore());
  await serve(shortHandshakeLimits);
  const socket = connectTcp(running!.port, '127.0.0.1');
  await new Promise((resolve) => socket.once('close', resolve).resume());
  expect(setSocketTimeout.mock.calls.map(([ms]) => ms)).toContain(shortHandshakeLimits.handshakeMsMax);
});

it.each([
  ['an upgrade', 'Connection: Upgrade\r\nUpgrade: websocket\r\n', 401],
  ['a plain request', '', 426],
])(
  'clients that stay connected after %s is refused do not use up the connection limit',
  async (_what, headers, status) => {
    await serve();
    const { host, port } = options();
    for (let n = 0; n < limits.connectionsMax; n += 1) {
      const tcp = connectTcp({ host, port, allowHalfOpen: true });
      onTestFinished(() => void tcp.destroy());
      const socket = connectTls({ socket: tcp, rejectUnauthorized: false }).setEncoding('utf8');
      socket.write(`GET /link HTTP/1.1\r\nHost: agent\r\n${headers}\r\n`);
      let response = '';
      socket.on('data', (text) => {
        response += text;
      });
      await new Promise((resolve, reject) => socket.on('error', reject).once('end', resolve));
      expect(response).toContain(`HTTP/1.1 ${status} `);
    }
    await dialLink(options());
  },
);

it('a closed channel delivers no frame that the client sends before it acknowledges the close', async () => {
  const { ws, channel } = await rawClient();
  const frames: string[] = [];
  channel.onFrame((text) => frames.push(text));
  channel.close(1001, '');
  ws.send('late');
  await new Promise((resolve) => channel.onClose(resolve));
  expect(frames).toEqual([]);
});

/** Starts the listener. `arrived` resolves with the first accepted channel. */
async function serve(bounds = limits, host = '127.0.0.1'): Promise<{ arrived: Promise<LinkChannel> }> {
  let arrive: (channel: LinkChannel) => void;
  const arrived = new Promise<LinkChannel>((resolve) => {
    arrive = resolve;
  });
  const admit = (arrival: UpgradeRequest): LinkAdmission =>
    arrival.verified.kind === 'yes'
      ? { kind: 'admit', subprotocol: 'etcd-agent.link.v1', serve: (channel) => arrive(channel) }
      : { kind: 'refuse', status: 401, reason: arrival.verified.why };
  running = await listenLink({
    host,
    port: 0,
    identity: { ...server, trustedCa: ca.certificate },
    limits: bounds,
    admit,
  });
  return { arrived };
}

/** A link whose other end is a plain WebSocket, which lets a test choose how a message is split. */
interface RawPeer {
  readonly ws: WebSocket;
  readonly socket: TLSSocket;
  readonly masked: boolean;
  readonly channel: LinkChannel;
}

/** A pong in the middle of a partly written frame would corrupt it. */
const withoutPings: LinkLimits = { ...limits, pingMs: 600_000 };

async function rawClient(): Promise<RawPeer> {
  const { arrived } = await serve(withoutPings);
  const { port, subprotocol } = options();
  const tls = { cert: client.certificate, key: client.key, rejectUnauthorized: false };
  const ws = new WebSocket(`wss://127.0.0.1:${port}/link`, subprotocol, tls);
  const socket = await new Promise<TLSSocket>((resolve) =>
    ws.once('upgrade', (response) => ws.once('open', () => resolve(response.socket as TLSSocket))),
  );
  return { ws, socket, masked: true, channel: await arrived };
}

async function rawServer(): Promise<RawPeer> {
  const https = createServer({ cert: server.certificate, key: server.key });
  await new Promise<void>((resolve) => https.listen(0, '127.0.0.1', resolve));
  const accepted = new Promise<{ ws: WebSocket; socket: TLSSocket }>((resolve) =>
    new WebSocketServer({ server: https }).once('connection', (ws, request) =>
      resolve({ ws, socket: request.socket as TLSSocket }),
    ),
  );
  const { port } = https.address() as AddressInfo;
  const channel = await dialLink({ ...options(), port, limits: withoutPings });
  const { ws, socket } = await accepted;
  onTestFinished(() => {
    ws.terminate();
    https.close();
  });
  return { ws, socket, masked: false, channel };
}

/** Resolves to `delivered`, or to the close code that the sender receives. */
function outcomeOf(sender: WebSocket, receiver: LinkChannel): Promise<'delivered' | number> {
  return new Promise((resolve) => {
    receiver.onFrame(() => resolve('delivered'));
    sender.once('close', resolve);
  });
}

function options(): DialOptions {
  return {
    host: '127.0.0.1',
    port: running?.port ?? 0,
    path: '/link',
    subprotocol: 'etcd-agent.link.v1',
    ...client,
    trust: { kind: 'ca', ca: ca.certificate, accept: () => undefined },
    limits,
  };
}

async function failure(dial: Promise<unknown>): Promise<DialError> {
  try {
    await dial;
  } catch (error) {
    if (error instanceof DialError) return error;
    throw error;
  }
  throw new Error('the dial succeeded');
}

function selfSigned(name: string): Pair {
  openssl('req', '-x509', ...newKey(name), '-out', `${name}.pem`, '-days', '2', '-subj', `/CN=${name}`);
  return read(name);
}

function signed(name: string, by: string): Pair {
  openssl('req', ...newKey(name), '-out', `${name}.csr`, '-subj', `/CN=${name}`);
  openssl(
    'x509',
    '-req',
    '-in',
    `${name}.csr`,
    '-CA',
    `${by}.pem`,
    '-CAkey',
    `${by}-key.pem`,
    '-CAcreateserial',
    '-days',
    '2',
    '-out',
    `${name}.pem`,
  );
  return read(name);
}

function newKey(name: string): string[] {
  return [
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-keyout',
    `${name}-key.pem`,
  ];
}

function openssl(...args: string[]): void {
  execFileSync('openssl', args, { cwd: dir, stdio: 'pipe' });
}

function read(name: string): Pair {
  return {
    certificate: readFileSync(join(dir, `${name}.pem`), 'utf8'),
    key: readFileSync(join(dir, `${name}-key.pem`), 'utf8'),
  };
}
