/**
 * Distinguishes a TLS failure or a slow cluster from quorum loss. A member that fails the TLS handshake is still running
 * and may be serving other clients.
 */
import { quorum } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import type { MemberState } from './member-states.js';

export type MemberConnectivity = Pick<MemberState, 'node' | 'responds' | 'healthy' | 'tlsError' | 'commits'>;

/**
 * Returns true if a majority of the members are running and the cluster only appears to have lost quorum because of TLS
 * failures.
 */
export function isQuorumMaskedByTlsErrors(members: readonly MemberConnectivity[]): boolean {
  const failing = members.filter(({ tlsError }) => tlsError !== undefined);
  if (failing.length === 0) return false;
  const needed = quorum(members.length);
  const running = members.filter((member) => member.responds || failing.includes(member));
  return running.length >= needed && members.filter(({ healthy }) => healthy).length < needed;
}

/**
 * Throws Failure if an apparent quorum loss is explained by slow members or TLS errors. Call this before concluding that
 * quorum is lost. `ignored` lists nodes whose certificates are not expected to match their addresses.
 */
export function refuseApparentQuorumLoss(
  all: readonly MemberConnectivity[],
  ignored: readonly string[] = [],
): void {
  if (all.some(({ commits }) => commits)) throw new Failure(readTimeoutFailureDetails());
  const members = all.map((each) => (ignored.includes(each.node) ? { ...each, tlsError: undefined } : each));
  if (!isQuorumMaskedByTlsErrors(members)) return;
  throw new Failure({
    exit: 'identity',
    what: 'etcd is running, but the TLS handshake fails',
    where: members.flatMap(({ node, tlsError }) => (tlsError === undefined ? [] : `${node}: ${tlsError}`)),
    ...refusalAdvice.tlsFails(),
  });
}

export function readTimeoutFailureDetails(): Failure['parts'] {
  return {
    exit: 'refused',
    what: 'the cluster still has a quorum and commits writes, but its reads time out',
    cause: 'the leader or most members are slow',
    next: `${coordinator()} status`,
  };
}
