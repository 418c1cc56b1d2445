/** Simulated untrusted peers on loopback: one with a self-signed certificate, a compromised agent, and a relay. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority } from '@etcd-agent/pki';
import { dialLink, type LinkChannel, type LinkServer, listenLink } from '@etcd-agent/platform';
import { rpcLimits } from '@etcd-agent/protocol';
import type { TestCluster } from './test-cluster.js';
import type { TestNode } from './test-node.js';

/** Both fields are PEM. */
export interface TlsIdentity {
  readonly certificate: string;
  readonly key: string;
}

/** Creates an identity that no CA of the cluster trusts. */
export function selfSignedIdentity(CN = 'nobody'): Promise<TlsIdentity> {
  return createAuthority({
    subject: { CN, names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '24h',
    now: new Date(),
  });
}

/** The link certificate and key of an enrolled agent, as exposed by a compromised host. */
export function agentTlsIdentity(node: TestNode): TlsIdentity & { readonly agentCa: string } {
  return JSON.parse(readFileSync(join(node.stateDir, 'identity.json'), 'utf8')) as TlsIdentity & {
    agentCa: string;
  };
}

/** The link certificate and key of the coordinator, for tests in which they are stolen. */
export function coordinatorTlsIdentity({ stateDir }: TestCluster): TlsIdentity {
  const read = (name: string) => readFileSync(join(stateDir, 'link', name), 'utf8');
  return { certificate: read('coordinator.pem'), key: read('coordinator-key.pem') };
}

/** Opens a raw link to `port` on loopback. It does not verify the server, and sends frames unchanged. */
export function dialRaw(
  port: number,
  path: string,
  subprotocol: string,
  tlsIdentity: TlsIdentity,
  frameBytesMax = rpcLimits.frameBytesMax,
): Promise<LinkChannel> {
  return dialLink({
    host: '127.0.0.1',
    port,
    path,
    subprotocol,
    certificate: tlsIdentity.certificate,
    key: tlsIdentity.key,
    trust: { kind: 'nobody' },
    limits: { ...rpcLimits, frameBytesMax, bufferedBytesMax: 4 * frameBytesMax },
  });
}

/** Listens like an agent, with `tlsIdentity`, and passes every connection to `serve`. */
export function listenRaw(
  port: number,
  subprotocol: string,
  tlsIdentity: TlsIdentity,
  serve: (channel: LinkChannel) => void,
): Promise<LinkServer> {
  return listenLink({
    host: '127.0.0.1',
    port,
    identity: { ...tlsIdentity, trustedCa: undefined },
    limits: rpcLimits,
    admit: () => ({ kind: 'admit', subprotocol, serve }),
  });
}

export interface MitmRelay {
  /** Every relayed frame, in order. */
  readonly frames: string[];
  close(): Promise<void>;
}

/**
 * A man in the middle: terminates TLS on `port` with a self-signed certificate, dials `to` with `tlsIdentity`, and
 * forwards every WebSocket frame unchanged. It cannot present either side's certificate to the other without the
 * matching key.
 */
export async function startMitmRelay(
  port: number,
  to: { readonly port: number; readonly path: string; readonly subprotocol: string },
  tlsIdentity: TlsIdentity,
): Promise<MitmRelay> {
  const frames: string[] = [];
  const server = await listenRaw(port, to.subprotocol, await selfSignedIdentity(), (near) => {
    const dialled = dialRaw(to.port, to.path, to.subprotocol, tlsIdentity);
    dialled.then(
      (far) => {
        near.onClose((code) => far.close(code < 3000 && code !== 1000 ? 1000 : code, ''));
        far.onClose((code) => near.close(code < 3000 && code !== 1000 ? 1000 : code, ''));
        const pass = (into: LinkChannel) => (text: string) => {
          frames.push(text);
          into.send(text);
        };
        near.onFrame(pass(far));
        far.onFrame(pass(near));
      },
      () => near.close(1000, ''),
    );
  });
  return { frames, close: () => server.close() };
}
