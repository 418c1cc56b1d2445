/** Converts agent connection errors into user-facing failures. */

import { DialError } from '@etcd-agent/platform';
import { Fault, LinkError, previousRelease } from '@etcd-agent/protocol';
import { checkMtuAdvice } from '../../base/advice/advice.js';
import { suggestedInstallCommand, withPackageOption } from '../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { rerunAdvice, rerunToResumeAdvice } from '../../base/advice/retry.js';
import { addStateFlag, coordinator } from '../../base/advice/suggested-commands.js';
import { ageText } from '../../base/durations.js';
import { Failure, type FailureDetails } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { newIdentityAdvice, notEnrolledAdvice } from './advice.js';

/** A call that timed out while the agent kept answering pings. */
export class SlowCallError extends LinkError {}

/** The connection broke during a call that is not safe to repeat. Later calls reconnect, so they can observe its outcome. */
export class ResponseLostError extends LinkError {
  constructor(method: string, { kind, message, closeCode }: LinkError) {
    super(kind, `${message}; the agent may still complete ${method}`, closeCode);
  }
}

/** Also recognizes the error after `toNodeFailure` has converted it. */
export function isResponseLost(error: unknown): boolean {
  return (error instanceof Failure ? error.cause : error) instanceof ResponseLostError;
}

/** The host is up, but its agent did not respond in time. Advice must not treat the host as lost. */
export class SlowAgentFailure extends Failure {}

/** The agent is up, but this coordinator can only upgrade it. Its etcd is unaffected. */
export class AgentTooOldFailure extends Failure {
  constructor(
    nodes: readonly string[],
    readonly version: string,
  ) {
    super({
      exit: 'refused',
      what: `etcd-agent ${version} on ${nodes.join(', ')} is too old: this coordinator needs ${previousRelease} or later`,
      next: upgradeOldAgentsCommand(nodes),
    });
  }
}

/** `apply` cannot upgrade such agents, because it needs them to plan. */
export function upgradeOldAgentsCommand(nodes: readonly string[]): string {
  return `${withPackageOption(`${coordinator()} install ${nodes.join(' ')}`)}   # etcd keeps running`;
}

/** Converts an error to a Failure that includes the node's name and address, the likely cause and the next step. */
export function toNodeFailure(nodeAddress: NodeAddress, error: unknown): Failure {
  if (error instanceof Failure) return error;
  const where = [`${nodeAddress.name} (${nodeAddress.address} port ${nodeAddress.agentPort})`];
  const isSlow = error instanceof SlowCallError || (error instanceof DialError && error.stage === 'stalled');
  return new (isSlow ? SlowAgentFailure : Failure)(
    { where, ...failureDetails(nodeAddress, error) },
    { cause: error },
  );
}

function failureDetails(nodeAddress: NodeAddress, error: unknown): FailureDetails {
  if (error instanceof DialError) return dialDetails(nodeAddress, error);
  if (error instanceof SlowCallError)
    return {
      exit: 'unreachable',
      what: `the agent on ${nodeAddress.name} is running but slow: ${error.message}`,
      ...refusalAdvice.agentSlow({ node: nodeAddress.name }),
    };
  if (error instanceof LinkError) {
    return {
      exit: 'unreachable',
      what: `the connection to ${nodeAddress.name} failed: ${error.message}`,
      cause: 'the agent, its host or the network went down, or the agent is hung',
      next: rerunToResumeAdvice,
    };
  }
  if (error instanceof Fault) {
    // The coordinator validates parameters before sending them, so an agent that rejects one is probably running the
    // previous release.
    const older =
      error.kind === 'invalidParams'
        ? {
            cause: "the node's agent may be older than this coordinator",
            next: `to upgrade the agent: ${suggestedInstallCommand()}`,
          }
        : {};
    return {
      exit: error.kind === 'refused' || error.kind === 'staleGeneration' ? 'refused' : 'failed',
      what: `${nodeAddress.name} ${error.kind === 'refused' ? 'refused' : 'failed'}: ${addStateFlag(error.message)}`,
      ...(error.hint === undefined ? older : { next: addStateFlag(error.hint) }),
    };
  }
  return {
    exit: 'failed',
    what: `${nodeAddress.name}: ${error instanceof Error ? error.message : String(error)}`,
  };
}

function dialDetails(nodeAddress: NodeAddress, error: DialError): FailureDetails {
  switch (error.stage) {
    case 'resolve':
      return {
        exit: 'unreachable',
        what: `cannot resolve ${nodeAddress.address}, the address of ${nodeAddress.name} (${error.code})`,
        cause: 'the name is misspelled, its DNS record is missing, or the DNS server is down',
        next: `getent ahosts ${nodeAddress.address}   # then correct the DNS record, or the address in the topology file`,
      };
    case 'connect':
    case 'timeout':
      return {
        exit: 'unreachable',
        what: `the agent on ${nodeAddress.name} cannot be reached: ${error.message || error.code}`,
        ...(error.code === 'ECONNREFUSED'
          ? {
              cause: 'etcd-agent is not running on the host, or is listening on a different port',
              next: checkAgent(nodeAddress.name),
            }
          : {
              cause: 'the host is down, the address is wrong, or a firewall is blocking the port',
              next: checkAgent(nodeAddress.name),
            }),
      };
    case 'stalled':
      return {
        exit: 'unreachable',
        what: `the agent on ${nodeAddress.name} is slow or hung, or large packets are dropped: its port is open, but ${error.message}`,
        cause: 'the host is up, but it is overloaded, etcd-agent is hung, or the MTU differs along the path',
        next: `${refusalAdvice.agentSlow({ node: nodeAddress.name }).next}\n${checkMtuAdvice(nodeAddress.address)}`,
      };
    case 'tls':
      return tlsDetails(nodeAddress, error);
    case 'identity':
      return {
        exit: 'identity',
        what: `the server at ${nodeAddress.name}'s address is not the expected agent: ${error.message}`,
        cause:
          "the agent's identity was replaced, another node has its address, or the connection is being intercepted",
        next: newIdentityAdvice(nodeAddress.name),
      };
    case 'refused':
      return (
        clockSkewFailureDetails(nodeAddress, error.offsetMs) ?? {
          exit: 'identity',
          what: `the agent on ${nodeAddress.name} rejected this coordinator: ${error.message}`,
          ...rejectionAdvice(error, nodeAddress.name),
        }
      );
  }
}

function rejectionAdvice({ status, message }: DialError, node: string) {
  if (status === 403) return notEnrolledAdvice({ node });
  // The coordinator verified its own certificate chain before connecting. An expiry error must therefore refer to the
  // agent's copy of the CA certificate.
  return message.includes('CERT_HAS_EXPIRED')
    ? {
        cause: "the node's copy of the agent CA certificate has expired, so the node must be enrolled again",
        next: reenrolAdvice(node),
      }
    : { cause: 'the agent was enrolled from a different state directory', ...refusalAdvice.otherState() };
}

/**
 * Corrects the advice for an agent that has another CA, given that other agents accept this state directory. The directory is
 * then not lost, and adopting that host's cluster would take it from its coordinator.
 */
export function asHostOfOtherCluster(node: string, failure: Failure): Failure {
  const { cause: error, parts } = failure;
  if (!(error instanceof DialError) || !isCaMismatch(error) || isNotEnrolled(error)) return failure;
  const isAboutTime =
    /CERT_(HAS_EXPIRED|NOT_YET_VALID)/.test(error.message) || Math.abs(error.offsetMs ?? 0) >= clockSkewMsMax;
  if (isAboutTime) return failure;
  const cause = 'other agents accept this state directory, so the host belongs to another cluster';
  return new Failure({ ...parts, cause, ...refusalAdvice.hostReused({ node }) }, { cause: error });
}

/** Until it is enrolled, an agent presents a self-signed certificate. */
export function isNotEnrolled({ status, code }: DialError): boolean {
  return status === 403 || code === 'DEPTH_ZERO_SELF_SIGNED_CERT' || code === 'INVALID_PURPOSE';
}

/** Returns true if the connection may have failed because the coordinator and the agent trust different CAs. */
export function isCaMismatch({ stage, status, code = '' }: DialError): boolean {
  return status === 401 || (stage === 'tls' && foreignCertificate.test(code));
}

/**
 * OpenSSL error codes indicating that a certificate does not chain to our CA. They occur, for example, when an agent is
 * not enrolled yet.
 */
const foreignCertificate =
  /^(INVALID_PURPOSE|DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|CERT_SIGNATURE_FAILURE|UNABLE_TO_.*)$/;

function tlsDetails(nodeAddress: NodeAddress, error: DialError): FailureDetails {
  const { code = '', message } = error;
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const state = code === 'CERT_HAS_EXPIRED' ? 'has expired' : 'is not valid yet';
    return {
      exit: 'identity',
      what: `the agent certificate on ${nodeAddress.name} ${state}`,
      ...(code === 'CERT_HAS_EXPIRED'
        ? {
            cause: 'the certificate was not renewed in time, or the local clock is wrong',
            next: `${coordinator()} certs renew   # if date -u shows the correct time`,
          }
        : {
            cause: 'the local clock is wrong, or was wrong when the certificate was issued',
            next: `compare the output of date -u on this host and on ${nodeAddress.name}; for a new certificate: ${newIdentityAdvice(nodeAddress.name)}`,
          }),
    };
  }
  if (foreignCertificate.test(code)) {
    return {
      exit: 'identity',
      what: `${nodeAddress.name} presented a certificate that was not issued by this cluster's agent CA (${message})`,
      cause:
        'the agent is not enrolled, it belongs to another cluster, or the connection is being intercepted',
      next: newIdentityAdvice(nodeAddress.name),
    };
  }
  return {
    exit: 'identity',
    what: `the server at ${nodeAddress.name}'s address is not the expected agent: ${message}`,
    ...refusalAdvice.portInUse({ node: nodeAddress.name, port: nodeAddress.agentPort }),
  };
}

export function reenrolAdvice(node: string, option = ''): string {
  return [
    `${coordinator()} token ${node}${option} > ${node}.token`,
    `copy ${node}.token to ${node}, then run on that host: etcd-agent enrol --token-file ${node}.token`,
    `${coordinator()} bootstrap   # once every affected host has its token`,
  ].join('\n');
}

function checkAgent(node: string): string {
  return `on ${node}: systemctl status etcd-agent; then ${rerunAdvice}`;
}

/** Certificates are backdated by five minutes, so they tolerate up to five minutes of clock skew. */
const clockSkewMsMax = 5 * 60_000;

/**
 * Builds the error to show when an agent rejects a certificate or token because of clock skew. `offsetMs` is the
 * agent's time minus the local time. Returns undefined if the offset is unknown or too small to explain the rejection.
 */
export function clockSkewFailureDetails(
  { name }: Pick<NodeAddress, 'name'>,
  offsetMs: number | undefined,
): FailureDetails | undefined {
  if (offsetMs === undefined || Math.abs(offsetMs) < clockSkewMsMax) return undefined;
  const difference = `${ageText(Math.abs(offsetMs))} ${offsetMs < 0 ? 'behind' : 'ahead of'}`;
  return {
    exit: 'identity',
    what: `the clock on ${name} is ${difference} this host's clock, so its agent rejects certificates and tokens`,
    ...refusalAdvice.clockSkew({ node: name }),
  };
}
