/**
 * Connects to one agent over mutual TLS. The agent's certificate must be signed by the agent CA and must identify the
 * expected node and cluster.
 */

import { type Certificate, certificatePem, readCertificate } from '@etcd-agent/pki';
import { DialError, dialLink, type LinkChannel } from '@etcd-agent/platform';
import {
  type AgentMethods,
  agentMethods,
  closeCodes,
  identityFromUris,
  isBeforePreviousRelease,
  LinkError,
  linkPaths,
  type MemberSpec,
  type RpcClient,
  type RpcResult,
  rpcClient,
  rpcLimits,
  subprotocols,
} from '@etcd-agent/protocol';
import { addStateFlag } from '../../base/advice/suggested-commands.js';
import { system } from '../../base/system.js';
import type { LinkCredentials } from '../../store/ca/authority.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { version } from '../../version.js';
import { withCommandOwner } from './command-owner.js';
import { AgentTooOldFailure, SlowCallError } from './dial-error.js';
import {
  type AgentConnection,
  isConnectionReset,
  ReconnectingClient,
  type ReconnectPolicy,
} from './reconnect.js';

/** Connections to the agents. The simulator replaces these properties. */
export const agentNetwork = { dialLink, rpcClient };

/** `call` reconnects if necessary. `hello`, `clock` and the certificate describe the first connection. */
export interface NodeLink extends RpcClient<AgentMethods> {
  readonly nodeAddress: NodeAddress;
  readonly hello: RpcResult<AgentMethods, 'agent.hello'>;
  /** The agent's certificate, as PEM. */
  readonly certificate: string;
  readonly certificateSha256: string;
  /** The agent's clock offset (positive if ahead of the local clock) and its margin of error (half the round-trip time). */
  readonly clock: { readonly offsetMs: number; readonly uncertainMs: number };
  /** How often the connection has been replaced. */
  reconnections(): number;
  close(): void;
}

export interface DialNodeOptions {
  /** If true, accept an expired certificate so that it can be renewed. The agent is still authenticated by its pinned key. */
  readonly mayBeExpired?: boolean;
  /** Defaults to `persistent`. */
  readonly reconnect?: ReconnectPolicy;
  /** Returns further certificates to accept. Called for each connection, because a command can replace the agent's key. */
  readonly replacements?: () => Promise<readonly string[]>;
}

/** Identifies an agent by the hashes of its certificate and public key. */
type Pin = Pick<MemberSpec['agents'][number], 'certificateSha256' | 'publicKeySha256'>;

/**
 * Connects to a node's agent and calls `agent.hello`. Throws AgentTooOldFailure, so no other code meets such an agent.
 * @param current the certificate issued at the node's latest enrolment (or its hashes), if known. The agent must
 * present this certificate or a renewed one with the same key.
 */
export async function dialNode(
  nodeAddress: NodeAddress,
  cluster: string,
  credentials: LinkCredentials,
  current: string | Pin | undefined,
  { mayBeExpired = false, reconnect = 'persistent', replacements }: DialNodeOptions = {},
): Promise<NodeLink> {
  const open = async () => {
    const pins = current === undefined ? undefined : [current, ...((await replacements?.()) ?? [])];
    return openConnection(nodeAddress, cluster, credentials, pins, mayBeExpired);
  };
  const dial = async () => withCommandOwner(nodeAddress.name, await open(), open);
  // An agent that is down from the start is reported at once, because many commands continue without it.
  const first = await dial().catch((error: unknown) => {
    if (isConnectionReset(error)) return dial();
    throw error;
  });
  const client = new ReconnectingClient(nodeAddress.name, first, dial, reconnect);
  return {
    nodeAddress,
    ...first.agent,
    call: async (method, params, timeoutMs) =>
      rewriteAgentCommands(await client.call(method, params, timeoutMs)),
    reconnections: () => client.reconnections,
    close: () => client.close(),
  };
}

interface VerifiedConnection extends AgentConnection {
  readonly agent: Pick<NodeLink, 'hello' | 'clock' | 'certificate' | 'certificateSha256'>;
}

async function openConnection(
  nodeAddress: NodeAddress,
  cluster: string,
  credentials: LinkCredentials,
  pins: readonly (string | Pin)[] | undefined,
  mayBeExpired: boolean,
): Promise<VerifiedConnection> {
  let shown = { certificate: '', certificateSha256: '' };
  const channel = await agentNetwork.dialLink({
    host: nodeAddress.address,
    port: nodeAddress.agentPort,
    path: linkPaths.link,
    subprotocol: subprotocols.link,
    certificate: credentials.certificate,
    key: credentials.key,
    trust: {
      kind: 'ca',
      ca: credentials.agentCa,
      mayBeExpired: mayBeExpired && pins !== undefined,
      accept: (leaf) => {
        const pem = certificatePem(leaf);
        const certificate = readCertificate(pem);
        shown = { certificate: pem, certificateSha256: certificate.fingerprint256 };
        return rejectionReason(certificate, nodeAddress, cluster, pins);
      },
    },
    limits: rpcLimits,
  });
  let isOpen = true;
  channel.onClose(() => {
    isOpen = false;
  });
  const caller = agentClient(channel);
  try {
    const { hello, clock } = await callAgentHello(caller);
    if (hello.cluster !== cluster || hello.node !== nodeAddress.name) {
      throw new DialError('identity', `it identifies itself as ${hello.node} in cluster ${hello.cluster}`);
    }
    if (isBeforePreviousRelease(hello.version)) throw new AgentTooOldFailure([hello.node], hello.version);
    return {
      agent: { hello, clock, ...shown },
      generation: hello.generation,
      call: caller.call,
      isOpen: () => isOpen,
      close: () => channel.close(closeCodes.normal, ''),
    };
  } catch (error) {
    channel.close(closeCodes.normal, '');
    throw error;
  }
}

/** Smaller clock offsets are mostly measurement error, which would reorder events. */
const offsetMsMin = 1_000;

export function significantOffsetMs({ offsetMs, uncertainMs }: NodeLink['clock']): number {
  return Math.abs(offsetMs) - uncertainMs > offsetMsMin ? offsetMs : 0;
}

/** Calls `agent.hello` and measures the agent's clock offset. */
export async function callAgentHello(
  agent: RpcClient<AgentMethods>,
  timeoutMs?: number,
): Promise<Pick<NodeLink, 'hello' | 'clock'>> {
  const sentAt = system.clock.now().getTime();
  const hello = await agent.call('agent.hello', { coordinatorVersion: version }, timeoutMs);
  const receivedAt = system.clock.now().getTime();
  const clock = {
    offsetMs: Math.round(Date.parse(hello.now) - (sentAt + receivedAt) / 2),
    uncertainMs: Math.ceil((receivedAt - sentAt) / 2),
  };
  return { hello, clock };
}

export function matchesCertificatePin(
  { fingerprint256, publicKeySha256 }: Certificate,
  pin: string | Pin,
): boolean {
  if (typeof pin === 'string') return publicKeySha256 === readCertificate(pin).publicKeySha256;
  return fingerprint256 === pin.certificateSha256 || publicKeySha256 === pin.publicKeySha256;
}

function rejectionReason(
  certificate: Certificate,
  nodeAddress: NodeAddress,
  cluster: string,
  pins: readonly (string | Pin)[] | undefined,
): string | undefined {
  const identity = identityFromUris(certificate.uris);
  if (identity === undefined || identity.cluster !== cluster)
    return 'its certificate does not identify a node in this cluster';
  if (identity.role !== 'agent' || identity.name !== nodeAddress.name)
    return `its certificate belongs to ${identity.role} ${identity.name}`;
  if (pins !== undefined && !pins.some((pin) => matchesCertificatePin(certificate, pin)))
    return "its certificate does not match the node's most recent enrolment";
  return undefined;
}

/**
 * These methods read WAL segments or the database, which is slow on a busy host. If the agent is absent, missed pings
 * close the link long before this timeout.
 */
const longReads: ReadonlySet<keyof AgentMethods> = new Set([
  'operation.look',
  'disk.damage',
  'disk.report',
  'etcd.storedMembers',
  'etcd.upgradeFacts',
  'adopt.check',
  'rehearsal.checkHost',
  'preflight.wal',
] as const);
const longReadMsMax = 2 * 60_000;

/** The RPC client for one agent. It chooses the default timeouts, and distinguishes a slow agent from an absent one. */
export function agentClient(channel: LinkChannel): RpcClient<AgentMethods> {
  const client = agentNetwork.rpcClient<AgentMethods>(channel, agentMethods);
  return {
    async call(method, params, timeoutMs = longReads.has(method) ? longReadMsMax : undefined) {
      const pongs = channel.pongs();
      try {
        return await client.call(method, params, timeoutMs);
      } catch (error) {
        const isSlow = error instanceof LinkError && error.kind === 'timeout' && channel.pongs() > pongs;
        throw isSlow ? new SlowCallError('timeout', error.message) : error;
      }
    },
  };
}

/** Response fields that contain messages generated by the agent. */
const messageFields = ['reason', 'why', 'text', 'message'];
/**
 * Fields that must not be rewritten because they may contain text entered by the operator, such as the reason for a
 * pause.
 */
const operatorTextFields = ['pause', 'evidence'];

/**
 * Returns a copy of an agent's response in which every suggested `coordinator` command includes the user's `--state`
 * option, if one was given.
 */
function rewriteAgentCommands<T>(response: T): T {
  if (Array.isArray(response)) return response.map(rewriteAgentCommands) as T;
  if (typeof response !== 'object' || response === null || response instanceof Uint8Array) return response;
  return Object.fromEntries(
    Object.entries(response).map(([name, value]) => {
      if (operatorTextFields.includes(name)) return [name, value];
      return [
        name,
        messageFields.includes(name) && typeof value === 'string'
          ? addStateFlag(value)
          : rewriteAgentCommands(value),
      ];
    }),
  ) as T;
}
