/** Tests connectivity from this host to the other nodes' etcd and agent ports, in parallel. */
import { connect } from 'node:net';
import { certificatePem, readCertificate } from '@etcd-agent/pki';
import { DialError, dialLink, withoutIpv4Prefix } from '@etcd-agent/platform';
import {
  type AgentMethods,
  agentMethods,
  closeCodes,
  identityFromUris,
  linkPaths,
  type ProbeResult,
  type ProbeTarget,
  rpcClient,
  rpcLimits,
  subprotocols,
} from '@etcd-agent/protocol';
import type { StoredIdentity } from '../../host/state/store.js';
import type { ProbeGreeting } from './preflight.js';

/** Probe timeout. It allows for a dropped SYN, which is retransmitted after 1 s. */
const probeMsMax = 3_000;

type Outcome = ProbeResult['outcome'];

/** Returns one result per target, in the same order. Never rejects. */
export function probeConnectivity(
  identity: StoredIdentity,
  nonce: string,
  targets: readonly ProbeTarget[],
): Promise<ProbeResult[]> {
  return Promise.all(
    targets.map(async (target) => {
      const startedMs = performance.now();
      const outcome =
        target.door === 'agent' ? await probeAgent(identity, target) : await probePort(nonce, target);
      return { target, outcome, ms: Math.round((performance.now() - startedMs) * 10) / 10 };
    }),
  );
}

/** Connects with mutual TLS, as agents do in normal operation. */
async function probeAgent(
  identity: StoredIdentity,
  target: ProbeTarget,
  msMax = probeMsMax,
): Promise<Outcome> {
  try {
    const channel = await dialLink({
      ...target.endpoint,
      path: linkPaths.link,
      subprotocol: subprotocols.link,
      certificate: identity.certificate,
      key: identity.key,
      trust: {
        kind: 'ca',
        ca: identity.agentCa,
        accept: (leaf) => {
          const found = identityFromUris(readCertificate(certificatePem(leaf)).uris);
          const right =
            found?.role === 'agent' && found.cluster === identity.cluster && found.name === target.node;
          return right
            ? undefined
            : `the agent at that address is ${found?.name ?? 'unidentified'}, not ${target.node}`;
        },
      },
      limits: { ...rpcLimits, handshakeMsMax: msMax },
    });
    const response = await rpcClient<AgentMethods>(channel, agentMethods).call(
      'peer.whoami',
      {},
      rpcLimits.handshakeMsMax,
    );
    channel.close(closeCodes.normal, '');
    return { kind: 'reached', sourceAddress: response.sourceAddress };
  } catch (error) {
    // The port is open, so the host may only be busy: every node probes every other node at the same moment.
    if (error instanceof DialError && error.stage === 'stalled' && msMax === probeMsMax)
      return probeAgent(identity, target, rpcLimits.handshakeMsMax);
    const why = error instanceof DialError ? `${error.stage}: ${error.message}` : (error as Error).message;
    return { kind: 'failed', why };
  }
}

/**
 * Probes a port over plain TCP. The response shows what is listening: an agent's preflight listener sends a greeting,
 * whereas etcd sends nothing.
 */
function probePort(nonce: string, target: ProbeTarget): Promise<Outcome> {
  return new Promise((resolve) => {
    const { host, port } = target.endpoint;
    const socket = connect({ host, port });
    let text = '';
    let connected: Outcome | undefined;
    const finish = (outcome: Outcome) => {
      socket.destroy();
      resolve(outcome);
    };
    socket.setTimeout(probeMsMax, () => finish(connected ?? failed(`no response within ${probeMsMax} ms`)));
    socket.on('connect', () => {
      // etcd does not report the source address that it sees, so use the address that this host chose.
      connected = { kind: 'reached', sourceAddress: withoutIpv4Prefix(socket.localAddress ?? '') };
      // The port is reachable. Wait only briefly for a greeting, because the listener may be etcd. Until it receives a
      // TLS ClientHello, etcd sends nothing.
      socket.setTimeout(500);
    });
    socket.on('data', (chunk) => {
      text = (text + chunk.toString('utf8')).slice(0, 1024);
    });
    // If a name has several addresses, the error has a code but no message.
    socket.on('error', ({ message, code }: NodeJS.ErrnoException) =>
      finish(connected ?? failed(message || String(code))),
    );
    socket.on('end', () => finish(readGreeting(text, nonce) ?? connected!));
  });
}

function readGreeting(text: string, nonce: string): Outcome | undefined {
  try {
    const greeting = JSON.parse(text) as ProbeGreeting;
    if (greeting.nonce === nonce && typeof greeting.sourceAddress === 'string') {
      return { kind: 'reached', sourceAddress: withoutIpv4Prefix(greeting.sourceAddress) };
    }
    return failed(
      'another program is listening on that port: the preflight check received an unexpected response',
    );
  } catch {
    return undefined;
  }
}

function failed(why: string): Outcome {
  return { kind: 'failed', why };
}
