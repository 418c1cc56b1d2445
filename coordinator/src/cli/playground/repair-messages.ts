/** Converts agent events to readable progress messages. */
import { type AgentEvent, parseStepMessage } from '@etcd-agent/protocol';

/** Messages shown when the agent decides to run a step, keyed by step name. The agent's reason is appended. */
const decided: Readonly<Record<string, string>> = {
  beginRepair: 'replacing the member',
  abandonRepair: 'abandoning the repair',
  startEtcd: 'starting etcd',
  restartEtcd: 'restarting etcd',
  takeBack: 'removing the newly added member from the cluster',
  removeReceived: 'deleting the data that the new member received',
  restoreFiles: "restoring etcd's files",
};

/** Messages shown when a step completes, keyed by step name. */
const done: Readonly<Record<string, string>> = {
  moveLeader: 'transferred leadership',
  stopEtcd: 'stopped etcd',
  removeMember: 'removed the old member from the cluster',
  quarantineData: 'moved the remaining data aside',
  addMember: 'added a new member to the cluster',
  adoptEntry: 'reused a member that was added earlier but never started',
  startJoin: 'started etcd with the new member ID and an empty data directory',
  promote: 'caught up and was promoted to voter',
  finishRepair: 'test write succeeded; repair complete',
  restartEtcd: 'restarted etcd',
};

/** What a step that failed was trying to do, keyed by step name. */
const attempted: Readonly<Record<string, string>> = {
  removeMember: 'remove the old member',
  addMember: 'add a new member',
  promote: 'promote the new member',
};

/** Returns the progress message for an event, without the node name, or undefined if the event is not worth showing. */
export function describeRepairEvent({ kind, message }: AgentEvent): string | undefined {
  const { step, detail } = parseStepMessage(message);
  switch (kind) {
    case 'decided':
      return decided[step] === undefined ? undefined : `${decided[step]}: ${detail}`;
    case 'done':
      return done[step];
    case 'failed':
      // Hide failed disk checks. A check is expected to fail if the injected fault deletes the data while the check is
      // running. The next check detects the data loss.
      if (step === 'checkDisk') return undefined;
      return attempted[step] === undefined
        ? `retrying: ${message}`
        : `waiting to ${attempted[step]}: ${detail}`;
    case 'waiting':
      return message.startsWith('waiting') ? message : `waiting: ${message}`;
    case 'operator':
      return message;
    case 'started':
      return 'agent started';
  }
}
