/** The first line of a diagnosis. This module has no side effects. */
import { quorum } from '@etcd-agent/etcd';
import { isPartlyAdopted } from './cluster-summary.js';
import type { Diagnosis } from './diagnose.js';

export const readTimeoutText = 'reads time out, but the cluster still commits writes';

/** In parts, so that a view can omit the parts that it shows elsewhere. */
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

export function statusHeadline(diagnosis: Diagnosis): StatusHeadline {
  const { exit, verdict, record, agents } = diagnosis;
  const { voters, healthy, tolerates } = diagnosis.quorum;
  const state = `${healthy} of ${voters} voters healthy`;
  const tolerance = `tolerates ${tolerates} more failure${tolerates === 1 ? '' : 's'}`;
  const findings = qualifications(diagnosis);
  if (exit === 'failed') return { state: 'not bootstrapped yet', findings: [] };
  if (verdict === 'down')
    return { label: 'NO QUORUM', state: `${state}, ${quorum(voters)} needed`, findings };
  if (verdict === 'rejectingWrites')
    return { label: 'WRITES FAIL', state: `${healthy} of ${voters} voters serve reads`, findings };
  if (isPartlyAdopted(record))
    return {
      state: `partly adopted: ${record?.adoption?.taken.length} of ${agents.length} nodes taken`,
      findings: ['healing is off'],
    };
  if (exit === 'identity')
    return { label: 'TLS FAILURE', state: 'etcd is running, but its quorum cannot be checked', findings: [] };
  if (exit === 'unreachable') {
    const hasOldAgent = diagnosis.nodes.some(({ failure }) => failure?.kind === 'tooOld');
    return {
      state: `all members ${hasOldAgent ? '' : 'and agents '}are unreachable from this host`,
      findings: [],
    };
  }
  if (diagnosis.isQuorumDisputed)
    return { state: 'the quorum is unknown: this host and the agents disagree', findings: [] };
  if (verdict === 'unknown')
    return { state: 'the quorum cannot be checked with this state directory', findings: [] };
  return { ...(verdict === 'degraded' && { label: 'degraded' }), state, tolerance, findings };
}

/** The facts without which the number of healthy voters would mislead. */
function qualifications({ alarms, nodes, members, readsTimeOut }: Diagnosis): string[] {
  const list = (label: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`${label}: ${[...new Set(names)].join(', ')}`];
  return [
    ...list(
      'active alarm',
      alarms.map(({ type }) => type),
    ),
    ...list(
      'not voting',
      nodes.filter(({ isVoter }) => !isVoter).map(({ name }) => name),
    ),
    ...list(
      'unreachable from this host',
      members.filter(({ health }) => health === 'unreachable').map(({ name }) => name),
    ),
    ...(readsTimeOut ? [readTimeoutText] : []),
  ];
}
