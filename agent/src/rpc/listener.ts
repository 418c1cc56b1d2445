/**
 * Accepts RPC and enrolment connections. The caller's role is derived from its TLS certificate, and that role alone
 * determines which methods the caller may use. The agent never trusts a sender name supplied in a message.
 */
import { certificatePem, createAuthority, isIssuedBy, readCertificate } from '@etcd-agent/pki';
import {
  type LinkAdmission,
  type LinkChannel,
  type LinkServer,
  listenLink,
  type RequestHandler,
  type ServerIdentity,
  type UpgradeRequest,
  withoutIpv4Prefix,
} from '@etcd-agent/platform';
import {
  type CallerRole,
  callerRole,
  closeCodes,
  identityFromUris,
  linkPaths,
  rpcLimits,
  subprotocols,
} from '@etcd-agent/protocol';
import { isCurrentCertificate } from '../certificates/current-certificate.js';
import { serveEnrolment } from '../certificates/enrolment.js';
import type { AgentHost, AgentSpecEntry } from '../host/agent-host.js';
import { listenHost, listenPort } from '../host/config.js';
import type { Mutex } from '../host/mutex.js';
import type { StoredIdentity } from '../host/state/store.js';
import { type Peer, serveMembership } from './membership.js';

/** Maximum number of concurrent enrolments. Additional connections are rejected. */
const enrolmentsMax = 4;
/** Each kind of rejection is logged once per address in this period, up to a total of `loggedRejectionsMax`. */
const rejectionLogMs = 600_000;
const loggedRejectionsMax = 200;

/** An authenticated caller. */
export interface AuthenticatedCaller {
  readonly role: CallerRole;
  readonly name: string;
  readonly certificateSha256: string;
  readonly channel: LinkChannel;
}

export interface AgentListener {
  readonly port: number;
  /**
   * Sets which other agents are allowed to connect, and closes the connections of all others. `agents` comes from the
   * member spec, and is undefined until this node has received one.
   */
  trustPeers(agents: readonly AgentSpecEntry[] | undefined): void;
  /**
   * Sets the TLS certificate and key for new connections, and disconnects the callers whose CA is no longer trusted.
   * `requester` stays connected, because it awaits a response.
   */
  showIdentity(identity: StoredIdentity, requester?: LinkChannel): void;
  close(): Promise<void>;
}

export interface ListenerEvents {
  serve(caller: AuthenticatedCaller): void;
  /** Handles plain HTTP requests, including their authentication. */
  readonly onRequest?: RequestHandler;
  onEnrolled(identity: StoredIdentity): void;
}

export async function openListener(
  host: AgentHost,
  stored: StoredIdentity | undefined,
  mutex: Mutex,
  events: ListenerEvents,
): Promise<AgentListener> {
  const { config, log } = host;
  let identity = stored;
  let peers: readonly AgentSpecEntry[] | undefined;
  let enrolments = 0;
  const connectedPeers = new Map<LinkChannel, Peer>();
  const callerCertificates = new Map<LinkChannel, string>();
  const loggedRejections = new Map<string, number>();

  const server: LinkServer = await listenLink({
    host: listenHost(config.listen),
    port: listenPort(config.listen),
    identity: identity === undefined ? await temporaryIdentity(host) : serverIdentityOf(identity),
    limits: rpcLimits,
    onRequest: events.onRequest,
    admit: (arrival) => {
      const admission =
        arrival.path === linkPaths.enrolment ? admitToEnrolment(arrival) : admitToLink(arrival);
      if (admission.kind === 'refuse') logRejection(arrival, admission.reason);
      return admission;
    },
  });

  return {
    port: server.port,
    trustPeers: (agents) => {
      peers = agents;
      for (const [channel, peer] of connectedPeers)
        if (!isTrusted(peer)) channel.close(closeCodes.unauthenticated, outdated(peer));
    },
    showIdentity,
    close: () => server.close(),
  };

  function showIdentity(shown: StoredIdentity, requester?: LinkChannel): void {
    identity = shown;
    server.replaceIdentity(serverIdentityOf(shown));
    for (const [channel, pem] of callerCertificates)
      if (channel !== requester && !isIssuedBy(pem, shown.agentCa))
        channel.close(closeCodes.goingAway, 'the agent CA was replaced');
  }

  function admitToLink(arrival: UpgradeRequest): LinkAdmission {
    const asksForMembership = arrival.path === linkPaths.membership;
    if (arrival.path !== linkPaths.link && !asksForMembership)
      return { kind: 'refuse', status: 404, reason: 'not found' };
    if (identity === undefined) {
      return { kind: 'refuse', status: 403, reason: 'this agent is not enrolled yet: it needs a join token' };
    }
    if (arrival.verified.kind === 'no' || arrival.certificate === undefined) {
      const why = arrival.verified.kind === 'no' ? arrival.verified.why : 'none';
      return {
        kind: 'refuse',
        status: 401,
        reason: /^CERT_(NOT_YET_VALID|HAS_EXPIRED)$/.test(why)
          ? `the client certificate is not valid at this host's current time, ${host.clock.now().toISOString()} (${why})`
          : `the client certificate was not issued by this cluster's agent CA (${why})`,
      };
    }
    const pem = certificatePem(arrival.certificate);
    const certificate = readCertificate(pem);
    const claimed = identityFromUris(certificate.uris);
    const role = callerRole(claimed, identity.cluster);
    if (role === undefined || claimed === undefined) {
      return {
        kind: 'refuse',
        status: 403,
        reason: `the client certificate grants no role in cluster ${identity.cluster}`,
      };
    }
    const peer: Peer = { name: claimed.name, certificate };
    if (asksForMembership)
      return {
        kind: 'admit',
        subprotocol: subprotocols.link,
        serve: (channel) => serveMembership(host.store, channel, peer),
      };
    if (role === 'peer' && !isTrusted(peer)) return { kind: 'refuse', status: 403, reason: outdated(peer) };
    return {
      kind: 'admit',
      subprotocol: subprotocols.link,
      serve: (channel) => {
        if (role === 'peer') connectedPeers.set(channel, peer);
        callerCertificates.set(channel, pem);
        channel.onClose(() => {
          connectedPeers.delete(channel);
          callerCertificates.delete(channel);
        });
        events.serve({ role, name: claimed.name, certificateSha256: certificate.fingerprint256, channel });
      },
    };
  }

  function isTrusted({ name, certificate }: Peer): boolean {
    return peers?.some((agent) => agent.name === name && isCurrentCertificate(certificate, agent)) ?? true;
  }

  function admitToEnrolment(_arrival: UpgradeRequest): LinkAdmission {
    if (enrolments >= enrolmentsMax) {
      return {
        kind: 'refuse',
        status: 429,
        reason: 'too many enrolments are in progress; try again in 30 s',
      };
    }
    return {
      kind: 'admit',
      subprotocol: subprotocols.enrolment,
      serve: (channel) => {
        enrolments += 1;
        channel.onClose(() => {
          enrolments -= 1;
        });
        serveEnrolment(host, channel, mutex, {
          onEnrolled: (enrolled) => {
            showIdentity(enrolled);
            log.info({ cluster: enrolled.cluster, node: enrolled.node }, 'enrolled');
            events.onEnrolled(enrolled);
          },
          onRefused: (remoteAddress, why) => log.warn({ remoteAddress, why }, 'enrolment refused'),
        });
      },
    };
  }

  function logRejection(arrival: UpgradeRequest, reason: string): void {
    const nowMs = host.clock.monotonicMs();
    for (const [key, atMs] of loggedRejections)
      if (nowMs - atMs >= rejectionLogMs) loggedRejections.delete(key);
    // A reason can contain the current time.
    const key = `${arrival.remoteAddress} ${reason.replace(/\d/g, '')}`;
    if (loggedRejections.has(key) || loggedRejections.size >= loggedRejectionsMax) return;
    loggedRejections.set(key, nowMs);
    log.warn(
      { remoteAddress: withoutIpv4Prefix(arrival.remoteAddress), path: arrival.path, reason },
      'connection rejected',
    );
  }
}

function outdated({ name }: Peer): string {
  return `${name} presented an outdated certificate`;
}

function serverIdentityOf({ certificate, key, agentCa }: StoredIdentity): ServerIdentity {
  return { certificate, key, trustedCa: agentCa };
}

/**
 * Creates a self-signed placeholder certificate, because TLS requires a certificate even before enrolment. Clients do
 * not need to trust it.
 */
async function temporaryIdentity(host: AgentHost): Promise<ServerIdentity> {
  const authority = await createAuthority({
    subject: { CN: 'etcd-agent without identity', names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '87600h',
    now: host.clock.now(),
  });
  return { ...authority, trustedCa: undefined };
}
