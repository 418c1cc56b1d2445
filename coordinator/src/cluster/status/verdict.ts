/** Summarizes cluster health as an exit status and a one-line message. This module has no side effects. */
import { quorum, type VoterCounts } from '@etcd-agent/etcd';
import type { ExitName } from '../../base/failure.js';
import type { AlarmRow } from './alarms.js';

export { countVoters, type VoterCounts, verdictOf } from '@etcd-agent/etcd';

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
      return 'all members and agents are unreachable from this host';
    default:
      return 'not bootstrapped yet';
  }
}
