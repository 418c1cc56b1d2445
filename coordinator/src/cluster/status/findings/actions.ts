/** Adapts the advice of the coordinator's error messages to the diagnosis, so that both suggest the same steps. */

import { type Action, type Actions, commandAction, fixLoggedError, taskAction } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { ClusterSummary } from '../cluster-summary.js';

/** Advice that is a single coordinator command becomes a `command`, and any other a task. */
export function advisedActions(advice: string): Actions {
  const text = advice.replaceAll(`; then ${rerunAdvice}`, '');
  const [line = '', comment] = text.split('   # ');
  const isCommand = line.startsWith(`${coordinator()} `) && !text.includes('\n') && !line.includes(', ');
  return [isCommand ? commandAction(line, comment) : taskAction([], text)];
}

/** Runs the subcommands in order, until one fails. */
export function coordinatorAction(subcommands: string | readonly string[], comment?: string): Action {
  const commands = [subcommands].flat().map((subcommand) => `${coordinator()} ${subcommand}`);
  return commandAction(commands.join(' && '), comment);
}

/** Uses the log command of the first host. */
export function fixLoggedErrorOn(hosts: readonly string[], { healing }: ClusterSummary): Action {
  const log = healing.find(({ node }) => node === hosts[0])?.seen.find(({ what }) => what === 'logCommand');
  return fixLoggedError({ hosts, evidence: log === undefined ? {} : { log: log.text } });
}
