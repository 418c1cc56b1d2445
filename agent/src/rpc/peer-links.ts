/**
 * Keeps one persistent connection to each peer agent and reconnects on demand. The requests double as
 * reachability checks.
 */
import { certificatePem, readCertificate } from '@etcd-agent/pki';
import { dialLink, type LinkChannel } from '@etcd-agent/platform';
import {
  type AgentMethods,
  agentMethods,
  closeCodes,
  identityFromUris,
  linkPaths,
  type MembershipReport,
  membershipMethods,
  type PeerView,
  type RpcClient,
  rpcClient,
  rpcLimits,
  subprotocols,
} from '@etcd-agent/protocol';
import type { PeerConnection } from '../backup/transfer/pull-snapshot.js';
import { anyCertificate, isCurrentCertificate } from '../certificates/current-certificate.js';
import type { AgentSpecEntry, PeerLinks } from '../host/agent-host.js';
import type { StoredIdentity } from '../host/state/store.js';

type PeerAddress = Omit<AgentSpecEntry, 'clientURLs'>;

interface OpenLink {
  readonly channel: LinkChannel;
  readonly caller: RpcClient<AgentMethods>;
  /**
   * A string derived from the peer's address and both agents' certificates when this connection was opened. The agent
   * reconnects if any of these changes.
   */
  readonly key: string;
}

/** The healing loop waits for a connection attempt that another caller has started. */
const sharedDialMsMax = 1_500;
const membershipMsMax = 2_000;

export function openPeerLinks(): PeerLinks {
  const links = new Map<string, OpenLink>();
  const dialling = new Map<string, Promise<OpenLink>>();
  const disconnectListeners = new Set<(node: string) => void>();
  let closed = false;

  async function linkTo(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<OpenLink> {
    const key = JSON.stringify([peer, self.certificate]);
    const open = links.get(peer.name);
    if (open?.key === key) return open;
    if (open !== undefined) drop(peer.name, open);
    const underWay = dialling.get(key);
    if (underWay !== undefined) return underWay;
    const dialled = dial(peer, self, deadlineMs, key);
    dialling.set(key, dialled);
    try {
      const link = await dialled;
      if (closed) {
        link.channel.close(closeCodes.goingAway, '');
        throw new Error('the agent is stopping');
      }
      links.set(peer.name, link);
      link.channel.onClose(() => {
        if (links.get(peer.name) !== link) return;
        links.delete(peer.name);
        for (const listener of disconnectListeners) listener(peer.name);
      });
      return link;
    } finally {
      dialling.delete(key);
    }
  }

  function drop(name: string, link: OpenLink): void {
    links.delete(name);
    link.channel.close(closeCodes.normal, '');
  }

  return {
    async view(peer, self, deadlineMs): Promise<PeerView> {
      const link = await linkTo(peer, self, deadlineMs);
      try {
        return await link.caller.call('peer.view', {}, deadlineMs);
      } catch (error) {
        // The connection may be half-open, so reconnect on the next call.
        drop(peer.name, link);
        throw error;
      }
    },
    async monitoring(peer, self, deadlineMs) {
      const { caller } = await linkTo(peer, self, deadlineMs);
      const sentMs = Date.now();
      const response = await caller.call('peer.monitoring', {}, deadlineMs);
      const roundTripMs = Date.now() - sentMs;
      const offsetMs = Date.parse(response.now) - (sentMs + roundTripMs / 2);
      return { revoked: response.revoked, roundTripMs, offsetMs };
    },
    async latency(peer, self, deadlineMs) {
      const { caller } = await linkTo(peer, self, deadlineMs);
      return caller.call('peer.latency', {}, deadlineMs);
    },
    async deliveries(peer, self, deadlineMs) {
      const { caller } = await linkTo(peer, self, Math.min(deadlineMs, sharedDialMsMax));
      return caller.call('peer.deliveries', {}, deadlineMs);
    },
    async logEntry(peer, self, index, deadlineMs) {
      const { caller } = await linkTo(peer, self, sharedDialMsMax);
      return (await caller.call('peer.logEntry', { index }, deadlineMs)).digest;
    },
    async lastQuorum(peer, self, deadlineMs) {
      const { caller } = await linkTo(peer, self, deadlineMs);
      return (await caller.call('peer.witness', {}, deadlineMs)).quorum;
    },
    async archive(peer, self, deadlineMs) {
      const { caller } = await linkTo(peer, self, sharedDialMsMax);
      return (await caller.call('peer.archive', {}, deadlineMs)).archive;
    },
    async independence(peer, self, deadlineMs) {
      const { caller } = await linkTo(peer, self, sharedDialMsMax);
      return (await caller.call('peer.independence', {}, deadlineMs)).memberId;
    },
    async claimTransfer(peer, self, term, deadlineMs) {
      const { caller } = await linkTo(peer, self, deadlineMs);
      return caller.call('peer.claimTransfer', { term }, deadlineMs);
    },
    async call(peer, self, method, params, deadlineMs) {
      const { caller } = await linkTo(peer, self, sharedDialMsMax);
      return caller.call(method, params, deadlineMs);
    },
    onDisconnect(listener) {
      disconnectListeners.add(listener);
      return () => disconnectListeners.delete(listener);
    },
    close() {
      closed = true;
      for (const [name, link] of [...links]) drop(name, link);
    },
  };
}

/** Opens a separate connection, because a transfer would delay the healing loop's requests on the shared one. */
export async function connectForTransfer(peer: PeerAddress, self: StoredIdentity): Promise<PeerConnection> {
  const { channel, caller } = await dial(peer, self, rpcLimits.handshakeMsMax, '');
  return { ...caller, close: () => channel.close(closeCodes.normal, '') };
}

/** Connects a command to the agent on its own host. */
export function connectToOwnAgent(
  address: string,
  port: number,
  self: StoredIdentity,
): Promise<PeerConnection> {
  return connectForTransfer({ name: self.node, address, port, certificateSha256: anyCertificate }, self);
}

/** See `peer.reportClone`. Returns whether the agent at that address is the original. */
export async function reportClone(original: PeerAddress, self: StoredIdentity): Promise<boolean> {
  const { channel, caller } = await dial(original, self, rpcLimits.handshakeMsMax, '');
  try {
    return (await caller.call('peer.reportClone', {}, rpcLimits.handshakeMsMax)).isOriginal;
  } finally {
    channel.close(closeCodes.normal, '');
  }
}

/**
 * See `membership.get`. The peer is identified by the CA and its name, because it may have been reinstalled or have
 * renewed its certificate since this node last received a spec.
 */
export async function queryMembership(peer: PeerAddress, self: StoredIdentity): Promise<MembershipReport> {
  const unpinned = { ...peer, certificateSha256: anyCertificate };
  const channel = await openChannel(unpinned, self, membershipMsMax, linkPaths.membership);
  try {
    return await rpcClient(channel, membershipMethods).call('membership.get', {}, membershipMsMax);
  } finally {
    channel.close(closeCodes.normal, '');
  }
}

async function dial(
  peer: PeerAddress,
  self: StoredIdentity,
  deadlineMs: number,
  key: string,
): Promise<OpenLink> {
  const channel = await openChannel(peer, self, deadlineMs, linkPaths.link);
  return { channel, caller: rpcClient<AgentMethods>(channel, agentMethods), key };
}

function openChannel(peer: PeerAddress, self: StoredIdentity, deadlineMs: number, path: string) {
  return dialLink({
    host: peer.address,
    port: peer.port,
    path,
    subprotocol: subprotocols.link,
    certificate: self.certificate,
    key: self.key,
    trust: {
      kind: 'ca',
      ca: self.agentCa,
      accept: (leaf) => identityMismatch(certificatePem(leaf), peer, self.cluster),
    },
    limits: { ...rpcLimits, handshakeMsMax: deadlineMs },
  });
}

function identityMismatch(pem: string, peer: PeerAddress, cluster: string): string | undefined {
  const certificate = readCertificate(pem);
  const found = identityFromUris(certificate.uris);
  if (found?.role !== 'agent' || found.cluster !== cluster || found.name !== peer.name)
    return `the agent at that address is ${found?.name ?? 'unidentified'}, not ${peer.name}`;
  return isCurrentCertificate(certificate, peer)
    ? undefined
    : `${peer.name} presented an outdated certificate`;
}
