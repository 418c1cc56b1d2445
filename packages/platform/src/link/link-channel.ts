/**
 * Wraps a WebSocket as a channel of text frames. Adds keepalive pings, limits the send queue, and buffers incoming
 * frames until a listener is attached.
 */
import type { TLSSocket } from 'node:tls';
import type { WebSocket } from 'ws';

/** Limits supplied by the protocol layer. Durations are in milliseconds, and sizes are in bytes. */
export interface LinkLimits {
  readonly frameBytesMax: number;
  readonly handshakeMsMax: number;
  readonly bufferedBytesMax: number;
  readonly connectionsMax: number;
  readonly pingMs: number;
}

/** An established WebSocket connection. */
export interface LinkChannel {
  /** The peer's leaf certificate in DER format, if it sent one. */
  readonly peerCertificate: Buffer | undefined;
  readonly remoteAddress: string;
  /** The number of keepalive pings that the peer has answered. */
  pongs(): number;
  /** Exports keying material bound to this TLS connection (RFC 5705). */
  exportKey(label: string, bytes: number): Buffer;
  send(text: string): void;
  onFrame(listener: (text: string) => void): void;
  onClose(listener: (code: number, reason: string) => void): void;
  close(code: number, reason: string): void;
}

// Close code 1006 is only reported locally and must never be sent (RFC 6455 section 7.4.1).
const abnormal = 1006;
const overloaded = 4429;

/**
 * The `ws` options that bound the memory of one connection. `maxPayload` counts payload bytes only, but every fragment
 * and every buffered chunk also costs an object. The library's default counts allow tens of megabytes of them.
 */
export function receiveLimits({ frameBytesMax }: LinkLimits) {
  return {
    perMessageDeflate: false,
    maxPayload: frameBytesMax,
    // Agents and coordinators never fragment a message.
    maxFragments: 16,
    // A chunk is one TLS record of up to 16 KiB, so a 4 MiB message normally arrives in 257 chunks.
    maxBufferedChunks: 4_096,
  } as const;
}

/** Creates a channel from an open WebSocket. `socket` is the underlying TLS socket. */
export function createLinkChannel(ws: WebSocket, socket: TLSSocket, limits: LinkLimits): LinkChannel {
  const early: string[] = [];
  let frame = (text: string): void => void early.push(text);
  let ended: { code: number; reason: string } | undefined;
  const closeListeners: ((code: number, reason: string) => void)[] = [];

  ws.on('message', (data, isBinary) => {
    // The protocol does not use binary frames. Replace any binary frame with an empty string, which the decoder
    // rejects.
    frame(isBinary ? '' : data.toString());
  });
  // Save the error message for the 'close' event, which always follows an error.
  let lastError = '';
  ws.on('error', (error) => {
    lastError = error.message;
  });
  ws.on('close', (code, reason) => {
    clearInterval(pinger);
    ended = { code, reason: reason.toString() || (code === abnormal ? lastError : '') };
    for (const listener of closeListeners) listener(ended.code, ended.reason);
  });

  let missed = 0;
  let pongs = 0;
  ws.on('pong', () => {
    pongs += 1;
    missed = 0;
  });
  const pinger = setInterval(() => {
    if (missed >= 2) {
      ws.terminate();
      return;
    }
    missed += 1;
    if (ws.readyState === ws.OPEN) ws.ping();
  }, limits.pingMs);
  pinger.unref();

  const certificate = leafCertificate(socket);
  return {
    peerCertificate: certificate,
    remoteAddress: withoutIpv4Prefix(socket.remoteAddress ?? ''),
    pongs: () => pongs,
    exportKey: (label, bytes) => socket.exportKeyingMaterial(bytes, label, Buffer.alloc(0)),
    send(text) {
      if (ws.readyState !== ws.OPEN) return;
      ws.send(text);
      if (ws.bufferedAmount > limits.bufferedBytesMax) {
        ws.close(overloaded, 'send buffer full: the peer is not reading');
        ws.terminate();
      }
    },
    onFrame(listener) {
      frame = listener;
      for (const text of early.splice(0)) listener(text);
    },
    onClose(listener) {
      if (ended !== undefined) listener(ended.code, ended.reason);
      else closeListeners.push(listener);
    },
    close(code, reason) {
      ws.close(code, reason.slice(0, 120));
    },
  };
}

/** Converts an IPv4-mapped address from a dual-stack socket (`::ffff:1.2.3.4`) to plain IPv4 (`1.2.3.4`). */
export function withoutIpv4Prefix(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice('::ffff:'.length) : address;
}

/** Returns the peer's leaf certificate in DER format, or undefined if the peer sent none or has disconnected. */
export function leafCertificate(socket: TLSSocket): Buffer | undefined {
  // getPeerCertificate() returns null for a destroyed socket, although its declared type does not include null.
  return (socket.getPeerCertificate() as { raw?: Buffer } | null)?.raw;
}
