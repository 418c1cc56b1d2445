/** Copies of a test cluster's keys, with open connections to its nodes, for checking that a remedy withdraws access. */
import { createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { generateKey, issueCertificate, keyMatches } from '@etcd-agent/pki';
import { DialError } from '@etcd-agent/platform';
import {
  agentMethods,
  closeCodes,
  identityUri,
  linkPaths,
  rpcClient,
  subprotocols,
} from '@etcd-agent/protocol';
import { expect, onTestFinished } from 'vitest';
import { agentTlsIdentity, dialRaw, type TlsIdentity } from '../../support/impostor.js';
import type { TestCluster, TestNode } from '../../support/index.js';

type Port = 'client' | 'peer' | 'agent';

export interface KeySource {
  readonly name: string;
  readonly port: Port;
  /** Returns the key and the certificate that their owner has now. */
  read(): TlsIdentity | Promise<TlsIdentity>;
}

export function keyFiles(port: Port, directory: string, name: string, keyDirectory = directory): KeySource {
  return {
    name: join(directory, name),
    port,
    read: () => ({
      certificate: readFileSync(join(directory, `${name}.pem`), 'utf8'),
      key: readFileSync(join(keyDirectory, `${name}-key.pem`), 'utf8'),
    }),
  };
}

export function agentKey(node: TestNode): KeySource {
  return { name: `agent ${node.name}`, port: 'agent', read: () => agentTlsIdentity(node) };
}

export function nodeKeys(node: TestNode): KeySource[] {
  return [
    keyFiles('client', node.confDir, 'etcd'),
    keyFiles('peer', node.confDir, 'peer'),
    keyFiles('client', join(node.stateDir, 'certificates'), 'etcd-client', join(node.stateDir, 'keys')),
    agentKey(node),
  ];
}

/** A CA key grants access through certificates that the coordinator has no record of. */
export function caKey(cluster: TestCluster, port: Port): KeySource {
  const file = { client: 'etcd-root-ca', peer: 'peer-ca', agent: 'agent-ca' }[port];
  const source = keyFiles(port, join(cluster.stateDir, 'ca'), file);
  const read = async () => {
    const authority = await source.read();
    const key = await generateKey({ algo: 'ecdsa', size: 256 });
    const leaf = await issueCertificate({
      authority,
      publicKey: createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString(),
      subject: { CN: 'root', names: [] },
      hosts: ['127.0.0.1'],
      uris: [identityUri({ cluster: cluster.name, role: 'coordinator', name: 'coordinator' })],
      usages: ['signing', 'client auth'],
      expiry: '24h',
      now: new Date(),
    });
    return { certificate: leaf + authority.certificate, key };
  };
  return { ...source, read };
}

/** Copies the keys and connects to every node with them. After `remedy`, only their replacements may be served. */
export async function expectWithdrawn(
  { nodes }: TestCluster,
  sources: readonly KeySource[],
  remedy: () => Promise<unknown>,
): Promise<void> {
  const copies = [];
  for (const source of sources)
    for (const node of nodes) {
      const label = `${source.name} on ${node.name}`;
      const copy = await source.read();
      const isServed = await openConnection(node, source.port, copy);
      expect(await isServed(), `${label}, before the remedy`).toBe(true);
      copies.push({ label, source, node, copy, isServed });
    }
  await remedy();
  for (const { label, source, node, copy, isServed } of copies) {
    const accepts = async (identity: TlsIdentity) => (await openConnection(node, source.port, identity))();
    const current = await source.read();
    const access = {
      openConnection: await isServed(),
      newConnection: await accepts(copy),
      // TLS cannot present a certificate without its key.
      newCertificate: keyMatches(current.certificate, copy.key),
      newChain: await accepts({ ...copy, certificate: copy.certificate + current.certificate }),
      replacement: await accepts(current),
    };
    expect(access, label).toEqual({
      openConnection: false,
      newConnection: false,
      newCertificate: false,
      newChain: false,
      replacement: true,
    });
  }
}

/** Reports whether a request on this connection gets a response. */
type Connection = () => Promise<boolean>;

async function openConnection(node: TestNode, port: Port, identity: TlsIdentity): Promise<Connection> {
  if (port !== 'agent') return connectToEtcd(node, port, identity);
  try {
    const channel = await dialRaw(node.ports.agent, linkPaths.link, subprotocols.link, identity);
    onTestFinished(() => channel.close(closeCodes.normal, ''));
    const client = rpcClient(channel, agentMethods);
    return () =>
      client.call('peer.whoami', {}).then(
        () => true,
        () => false,
      );
  } catch (error) {
    if (error instanceof DialError && error.stage !== 'timeout') return async () => false;
    throw error;
  }
}

function connectToEtcd(
  { address, ports }: TestNode,
  port: Port,
  { certificate: cert, key }: TlsIdentity,
): Connection {
  // The server is not verified, so that only etcd can reject the connection.
  const socket = connect({ host: address, port: ports[port], cert, key, rejectUnauthorized: false });
  const request = () => socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
  // The peer port closes idle connections.
  const timer = setInterval(request, 1_000);
  socket
    .on('error', () => {})
    .on('close', () => clearInterval(timer))
    .resume();
  onTestFinished(() => void socket.destroy());
  return () =>
    new Promise((resolve) => {
      if (socket.destroyed) return resolve(false);
      socket.once('data', () => resolve(true)).once('close', () => resolve(false));
      request();
    });
}
