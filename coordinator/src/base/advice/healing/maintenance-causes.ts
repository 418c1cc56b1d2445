/** Advice for postponed automatic compaction and defragmentation. */
import type { WaitCause } from '@etcd-agent/protocol';
import type { AdviceEntry } from '../advice-entry.js';
import { suggestedApplyCommand } from '../apply-commands.js';
import { findWritersAdvice } from '../find-writers.js';
import {
  editTopology,
  largestPrefixes,
  quotedDataDir,
  raiseQuota,
  seeStatus,
  watchEvents,
} from '../healing-steps.js';
import { coordinator } from '../suggested-commands.js';

export const maintenanceCauseAdvice = {
  window: {
    cause: 'automatic defragmentation is waiting for the maintenance window',
    next: () => [`no action is needed; to defragment now: ${coordinator()} defrag`],
  },
  noWindow: {
    cause:
      'automatic defragmentation needs a valid maintenance window, because it interrupts a cluster of one or two members',
    next: () => [
      `to allow it: ${editTopology('set maintenance.window')}`,
      `to defragment now: ${coordinator()} defrag`,
    ],
  },
  defragBug: {
    cause:
      'this etcd version is not defragmented automatically, because a crash at that time can corrupt the member',
    next: () => [
      `install etcd 3.5.6 or later with ${coordinator()} upgrade`,
      `to accept the risk once: ${coordinator()} defrag --force`,
    ],
  },
  copySpace: {
    cause: 'there is not enough disk space for the copy of the database that defragmentation writes',
    next: (context) => [
      `free up disk space; check usage on ${context.node}: df -h ${quotedDataDir(context)}`,
    ],
  },
  backoff: {
    cause: 'the last maintenance step failed or did not help, so the next one is delayed',
    next: ({ node }) => [`to see its result: ${coordinator()} events --node ${node} --since 24h`],
  },
  agents: {
    cause:
      'automatic defragmentation needs every agent to be reachable and to have the current configuration; during a NOSPACE alarm, a majority is enough',
    next: () => [
      seeStatus('to see which agents are unreachable'),
      `if an agent missed a change: ${suggestedApplyCommand()}`,
    ],
  },
  members: {
    cause:
      'automatic maintenance is waiting for a member that is unhealthy or joining; during a NOSPACE alarm, the wait is limited',
    next: () => [seeStatus('to find the member')],
  },
  otherWork: {
    cause: "automatic maintenance is waiting for an operator's command to finish",
    next: watchEvents,
  },
  noRetention: {
    cause:
      'the database is near its quota, and the agents compact its history only if maintenance.emergencyRetention is set',
    next: (context) => [
      `to discard the history now: ${coordinator()} compact`,
      `to let the agents do so: ${editTopology('set maintenance.emergencyRetention to auto')}`,
      findWritersAdvice(),
      ...largestPrefixes(context),
      raiseQuota(context),
    ],
  },
} satisfies Partial<Record<WaitCause, AdviceEntry>>;
