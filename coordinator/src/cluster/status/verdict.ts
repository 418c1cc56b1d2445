/** Summarizes cluster health as an exit status and a one-line message. This module has no side effects. */
import { quorum, type VoterCounts } from '@etcd-agent/etcd';
import type { ExitCodeName } from '../../base/failure.js';
import type { AlarmRow } from './alarms.js';

export { countVoters, evaluateHealth, type VoterCounts } from '@etcd-agent/etcd';

export const readTimeoutText = 'reads time out, but the cluster still commits writes';

/** The first line of `status`, in parts, so that a view can omit the parts that it shows elsewhere. */
export interface StatusHeadline {
  readonly label?: string;
  readonly state: string;
  readonly tolerance?: string;
  readonly findings: readonly string[];
}

export function headlineText({ label, state, tolerance, findings }: StatusHeadline): string {
  const start = `${label === undefined ? '' : `${label}: `}${state}`;
  return [tolerance === undefined ? start : `${start}, ${tolerance}`, ...findings].join('; ');
}

export function verdictHeadline(
  exit: ExitCodeName,
  counts: VoterCounts,
  alarms: readonly AlarmRow[],
): StatusHeadline {
  const { voters, healthy, tolerates: more } = counts;
  const state = `${healthy} of ${voters} voters healthy`;
  const tolerance = `tolerates ${more} more failure${more === 1 ? '' : 's'}`;
  const types = [...new Set(alarms.map(({ type }) => type))].join(', ');
  const findings = types === '' ? [] : [`active alarm: ${types}`];
  switch (exit) {
    case 'ok':
      return { state, tolerance, findings: [] };
    case 'degraded':
      return { label: 'degraded', state, tolerance, findings };
    case 'noQuorum':
      return { label: 'NO QUORUM', state: `${state}, ${quorum(voters)} needed`, findings };
    case 'identity':
      return {
        label: 'TLS FAILURE',
        state: 'etcd is running, but its quorum cannot be checked',
        findings: [],
      };
    case 'unreachable':
      return { state: 'all members and agents are unreachable from this host', findings: [] };
    default:
      return { state: 'not bootstrapped yet', findings: [] };
  }
}
