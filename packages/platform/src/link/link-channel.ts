/**
 * Wraps a WebSocket as a channel of frames. Adds keepalive pings, limits the send queue, and buffers incoming
 * frames until a listener is attached.
 */

import type { TLSSocket } from 'node:tls';
import type { WebSocket } from 'ws';
import { trackGarbageBytes } from '../files/buffers.js';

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
  /** With an attachment, sends a binary frame: the text, a zero byte and the attachment. */
  send(text: string, attachment?: Uint8Array): void;
  onFrame(listener: (text: string, attachment?: Uint8Array) => void): void;
  onClose(listener: (code: number, reason: string) => void): void;
  /** Discards any further frames. The peer could otherwise keep sending them until it acknowledges the close. */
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
  const early: [string, Uint8Array | undefined][] = [];
  let frame = (text: string, attachment?: Uint8Array): void => void early.push([text, attachment]);
  let closeStatus: { code: number; reason: string } | undefined;
  let isClosing = false;
  const closeListeners: ((code: number, reason: string) => void)[] = [];

  ws.on('message', (data, isBinary) => {
    if (isClosing) return;
    if (!isBinary) return frame(data.toString());
    const bytes = data as Buffer;
    trackGarbageBytes(bytes.length);
    const separator = bytes.indexOf(0);
    // The decoder rejects an empty string.
    if (separator === -1) return frame('');
    frame(bytes.toString('utf8', 0, separator), bytes.subarray(separator + 1));
  });
  // Save the error message for the 'close' event, which always follows an error.
  let lastError = '';
  ws.on('error', (error) => {
    lastError = error.message;
  });
  ws.on('close', (code, reason) => {
    clearInterval(pinger);
    closeStatus = { code, reason: reason.toString() || (code === abnormal ? lastError : '') };
    for (const listener of closeListeners) listener(closeStatus.code, closeStatus.reason);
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
    send(text, attachment) {
      if (ws.readyState !== ws.OPEN) return;
      trackGarbageBytes(attachment?.length ?? 0);
      ws.send(attachment === undefined ? text : Buffer.concat([Buffer.from(`${text}\0`), attachment]));
      if (ws.bufferedAmount > limits.bufferedBytesMax) {
        ws.close(overloaded, 'send buffer full: the peer is not reading');
        ws.terminate();
      }
    },
    onFrame(listener) {
      frame = listener;
      for (const [text, attachment] of early.splice(0)) listener(text, attachment);
    },
    onClose(listener) {
      if (closeStatus !== undefined) listener(closeStatus.code, closeStatus.reason);
      else closeListeners.push(listener);
    },
    close(code, reason) {
      isClosing = true;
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
