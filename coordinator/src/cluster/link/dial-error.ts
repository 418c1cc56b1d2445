/** Converts agent connection errors into user-facing failures. */
import { DialError } from '@etcd-agent/platform';
import { Fault, LinkError } from '@etcd-agent/protocol';
import { withState } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import { Failure, type FailureParts } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { clockSkewFailureParts } from './clock-skew.js';

/** A call that timed out while the agent kept answering pings. */
export class SlowCall extends LinkError {}

/** The host is up, but its agent did not respond in time. Advice must not treat the host as lost. */
export class SlowAgent extends Failure {}

/** Converts an error to a Failure that includes the node's name and address, the likely cause and the next step. */
export function nodeFailure(nodeAddress: NodeAddress, error: unknown): Failure {
  if (error instanceof Failure) return error;
  const where = [`${nodeAddress.name} (${nodeAddress.address} port ${nodeAddress.agentPort})`];
  const isSlow = error instanceof SlowCall || (error instanceof DialError && error.stage === 'stalled');
  return new (isSlow ? SlowAgent : Failure)({ where, ...partsOf(nodeAddress, error) }, { cause: error });
}

function partsOf(nodeAddress: NodeAddress, error: unknown): FailureParts {
  if (error instanceof DialError) return dialParts(nodeAddress, error);
  if (error instanceof SlowCall)
    return {
      exit: 'unreachable',
      what: `the agent on ${nodeAddress.name} is running but slow: ${error.message}`,
      ...refusals.agentSlow({ node: nodeAddress.name }),
    };
  if (error instanceof LinkError) {
    return {
      exit: 'unreachable',
      what: `the connection to ${nodeAddress.name} failed: ${error.message}`,
      ...refusals.linkBroken(),
    };
  }
  if (error instanceof Fault) {
    // The coordinator validates parameters before sending them, so an agent that rejects one is probably running an
    // older release.
    const older = error.kind === 'invalidParams' ? refusals.agentOlder({ node: nodeAddress.name }) : {};
    return {
      exit: error.kind === 'refused' || error.kind === 'staleGeneration' ? 'refused' : 'failed',
      what: `${nodeAddress.name} ${error.kind === 'refused' ? 'refused' : 'failed'}: ${withState(error.message)}`,
      ...(error.hint === undefined ? older : { next: withState(error.hint) }),
    };
  }
  return {
    exit: 'failed',
    what: `${nodeAddress.name}: ${error instanceof Error ? error.message : String(error)}`,
  };
}

function dialParts(nodeAddress: NodeAddress, error: DialError): FailureParts {
  const about = { node: nodeAddress.name };
  switch (error.stage) {
    case 'resolve':
      return {
        exit: 'unreachable',
        what: `cannot resolve ${nodeAddress.address}, the address of ${nodeAddress.name} (${error.code})`,
        ...refusals.agentNameUnresolved({ name: nodeAddress.address }),
      };
    case 'connect':
    case 'timeout':
      return {
        exit: 'unreachable',
        what: `the agent on ${nodeAddress.name} cannot be reached: ${error.message || error.code}`,
        ...refusals[error.code === 'ECONNREFUSED' ? 'agentPortClosed' : 'agentNotReached'](about),
      };
    case 'stalled':
      return {
        exit: 'unreachable',
        what: `the agent on ${nodeAddress.name} is slow or hung: its port is open, but ${error.message}`,
        ...refusals.agentSlow(about),
      };
    case 'tls':
      return tlsParts(nodeAddress, error);
    case 'identity':
      return {
        exit: 'identity',
        what: `the server at ${nodeAddress.name}'s address is not the expected agent: ${error.message}`,
        ...refusals.otherIdentity(about),
      };
    case 'refused':
      return (
        clockSkewFailureParts(nodeAddress, error.offsetMs) ?? {
          exit: 'identity',
          what: `the agent on ${nodeAddress.name} rejected this coordinator: ${error.message}`,
          ...refusals[refusalOf(error)](about),
        }
      );
  }
}

function refusalOf({ status, message }: DialError) {
  if (status === 403) return 'notEnrolled';
  // The coordinator verified its own certificate chain before connecting. An expiry error must therefore refer to the
  // agent's copy of the CA certificate.
  return message.includes('CERT_HAS_EXPIRED') ? 'agentCaExpired' : 'enrolledByOtherState';
}

/** Returns true if the connection may have failed because the coordinator and the agent trust different CAs. */
export function isForeignCa({ stage, status, code = '' }: DialError): boolean {
  return status === 401 || (stage === 'tls' && foreignCertificate.test(code));
}

/**
 * OpenSSL error codes indicating that a certificate does not chain to our CA. They occur, for example, when an agent is
 * not enrolled yet.
 */
const foreignCertificate =
  /^(INVALID_PURPOSE|DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|CERT_SIGNATURE_FAILURE|UNABLE_TO_.*)$/;

function tlsParts(nodeAddress: NodeAddress, error: DialError): FailureParts {
  const { code = '', message } = error;
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const state = code === 'CERT_HAS_EXPIRED' ? 'has expired' : 'is not valid yet';
    return {
      exit: 'identity',
      what: `the agent certificate on ${nodeAddress.name} ${state}`,
      ...refusals[code === 'CERT_HAS_EXPIRED' ? 'agentCertificateExpired' : 'certificateNotOfNow']({
        node: nodeAddress.name,
      }),
    };
  }
  if (foreignCertificate.test(code)) {
    return {
      exit: 'identity',
      what: `${nodeAddress.name} presented a certificate that was not issued by this cluster's agent CA (${message})`,
      ...refusals.otherAgentCa({ node: nodeAddress.name }),
    };
  }
  return {
    exit: 'identity',
    what: `the server at ${nodeAddress.name}'s address is not the expected agent: ${message}`,
    ...refusals.portTaken({ node: nodeAddress.name, port: nodeAddress.agentPort }),
  };
}
