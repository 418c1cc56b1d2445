/** How a cluster stands, in one word that is also the exit code, and in one sentence. Pure. */
import { quorum, tolerates } from '@etcd-agent/etcd';
import type { ExitName } from '../../base/failure.js';
import type { AlarmRow } from './alarms.js';
import type { MemberRow } from './members.js';

export interface VoterCounts {
  readonly voters: number;
  readonly healthy: number;
  /** How many more may fail now, not how many could when all are well. */
  readonly tolerates: number;
}

/** `nodes`: how many voters there should be, for where no list could be read. */
export function countVoters(
  nodes: number,
  members: readonly Pick<MemberRow, 'role' | 'health'>[],
): VoterCounts {
  const voters = members.filter(({ role }) => role !== 'learner');
  const count = voters.length === 0 ? nodes : voters.length;
  const healthy = voters.filter(({ health }) => health === 'healthy').length;
  const now = Math.max(0, healthy - quorum(count));
  return { voters: count, healthy, tolerates: Math.min(now, tolerates(count)) };
}

export interface VerdictInputs {
  readonly bootstrapped: boolean;
  /** A stale state may have wrong addresses or certificates, so it cannot show that the quorum is lost. */
  readonly isStale?: boolean;
  readonly writesFail?: boolean;
  /** A restore changed authentication, and the operator has not confirmed it. */
  readonly authChanged?: boolean;
  readonly tlsHidesQuorum?: boolean;
  /** The nodes and the state disagree about the CAs. */
  readonly trustDiffers?: boolean;
  readonly counts: VoterCounts;
  /** An endpoint of etcd, or an agent, answers at all. */
  readonly anyAnswers: boolean;
  /** The agent of every wanted node is connected. */
  readonly allAgents: boolean;
  /** Wanted nodes that have no voter. */
  readonly missing: number;
  readonly alarms: readonly AlarmRow[];
  /** A certificate has expired, or expires soon and was not renewed in time. */
  readonly certificateEnds: boolean;
}

/** An alarm makes a whole cluster a degraded one: it takes no writes. */
export function verdictOf(inputs: VerdictInputs): ExitName {
  const { bootstrapped, counts, anyAnswers, allAgents, missing, alarms, certificateEnds } = inputs;
  const { voters, healthy } = counts;
  if (inputs.isStale === true) return 'degraded';
  if (!bootstrapped) return 'failed';
  const isWhole = missing === 0 && allAgents && alarms.length === 0 && !certificateEnds;
  if (healthy === voters)
    return isWhole && !inputs.writesFail && !inputs.authChanged && !inputs.trustDiffers ? 'ok' : 'degraded';
  if (healthy >= quorum(voters)) return 'degraded';
  if (inputs.tlsHidesQuorum === true) return 'identity';
  return anyAnswers ? 'noQuorum' : 'unreachable';
}

export function verdictText(exit: ExitName, counts: VoterCounts, alarms: readonly AlarmRow[]): string {
  const { voters, healthy, tolerates: more } = counts;
  const count = `${healthy} of ${voters} voters healthy`;
  const types = [...new Set(alarms.map(({ type }) => type))].join(', ');
  const active = types === '' ? '' : `; active alarm: ${types}`;
  switch (exit) {
    case 'ok':
      return `${count}, tolerates ${more} more failure${more === 1 ? '' : 's'}`;
    case 'degraded':
      return `degraded: ${count}, tolerates ${more} more failure${more === 1 ? '' : 's'}${active}`;
    case 'noQuorum':
      return `NO QUORUM: ${count}, ${quorum(voters)} needed${active}`;
    case 'identity':
      return `TLS FAILURE: etcd is running, but its quorum cannot be checked`;
    case 'unreachable':
      return 'no member and no agent can be reached from here';
    default:
      return 'not bootstrapped yet';
  }
}
