/** Notes on self-healing and the webhook. None of them degrades the cluster. */

import {
  conditional,
  editTopology,
  formatDuration,
  freeMemory,
  problemOf,
  taskAction,
  utcText,
  waitAction,
} from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { advisedActions, coordinatorAction, fixLoggedErrorOn } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

export function findHealingNotes(summary: ClusterSummary): ClusterProblem[] {
  return [
    ...findDrain(summary),
    ...findCrashes(summary),
    ...findAgentFailures(summary),
    ...findHealingOff(summary),
    ...findWebhookFailures(summary),
  ];
}

export function recentCrashes({ healing }: ClusterSummary): { node: string; reason: string }[] {
  return healing.flatMap(({ node, seen }) =>
    seen
      .filter(({ what }) => what === 'crashes' || what === 'outOfMemory')
      .map(({ text }) => ({ node, reason: text })),
  );
}

function findCrashes(summary: ClusterSummary): ClusterProblem[] {
  const crashes = recentCrashes(summary).filter(({ node }) =>
    summary.nodes.some(({ name, serves }) => name === node && serves),
  );
  if (crashes.length === 0) return [];
  const hosts = [...new Set(crashes.map(({ node }) => node))];
  const killed = summary.healing
    .filter(({ seen }) => seen.some(({ what }) => what === 'outOfMemory'))
    .map(({ node }) => node);
  return [
    problemOf('recentCrashes', {
      nodes: hosts,
      severity: 'note',
      cause: [...new Set(crashes.map(({ reason }) => reason))].join('; '),
      consequence: 'It is running again',
      actions: [
        conditional(
          'unless you have fixed the cause',
          killed.length > 0 ? freeMemory(killed) : fixLoggedErrorOn(hosts, summary),
        ),
      ],
    }),
  ];
}

function findAgentFailures({ healing }: ClusterSummary): ClusterProblem[] {
  const failures = healing.flatMap(({ node, seen }) =>
    seen.filter(({ what }) => what === 'agentFailures').map(({ text }) => ({ node, text })),
  );
  if (failures.length === 0) return [];
  const hosts = failures.map(({ node }) => node);
  return [
    problemOf('agentRestarting', {
      nodes: hosts,
      severity: 'note',
      cause: [...new Set(failures.map(({ text }) => text))].join('; '),
      consequence: 'etcd keeps running, but each restart interrupts repairs and commands',
      actions: [
        conditional(
          'unless you have fixed the cause',
          taskAction(hosts, "find it in the agent's log", 'journalctl -u etcd-agent -n 100'),
        ),
      ],
    }),
  ];
}

function findDrain({ drain }: ClusterSummary): ClusterProblem[] {
  if (drain === null) return [];
  const { node, until } = drain;
  const end = taskAction([node], 'end the drain', 'etcd-agent drain --end');
  return [
    problemOf('nodeDrained', {
      nodes: [node],
      severity: 'note',
      cause: `the host is drained until ${utcText(Date.parse(until))}`,
      consequence: 'It may go down, so other drains and rolling changes cannot start',
      actions: [
        waitAction('the drain ends when the member serves again after a reboot'),
        conditional('if the host will not be rebooted', end),
      ],
    }),
  ];
}

function findHealingOff({ healing }: ClusterSummary): ClusterProblem[] {
  const note = { severity: 'note', consequence: 'The agents report faults without repairing them' } as const;
  const pauses = healing.flatMap(({ node, pause }) => (pause === null ? [] : { node, ...pause }));
  const watching = healing.filter(({ policy }) => policy?.mode === 'watch');
  const problems = [
    problemOf('healingPaused', {
      ...note,
      nodes: pauses.map(({ node }) => node),
      cause: [
        ...new Set(
          pauses.map(({ until, by, reason }) => `healing is paused until ${until} by ${by}: ${reason}`),
        ),
      ].join('; '),
      actions: [conditional('to resume healing now', coordinatorAction('heal resume'))],
    }),
    problemOf('watchMode', {
      ...note,
      nodes: watching.map(({ node }) => node),
      cause: 'healing.mode is watch',
      actions: [
        conditional('to enable healing', editTopology({ apply: suggestedApplyCommand() }, 'set it to heal')),
      ],
    }),
  ];
  return problems.filter(({ nodes }) => nodes.length > 0);
}

function findWebhookFailures({ facts: { webhook } }: ClusterSummary): ClusterProblem[] {
  const { failures = [], unconfigured = [] } = webhook ?? {};
  if (failures.length + unconfigured.length === 0) return [];
  const isConfigured = unconfigured.length === 0;
  return [
    problemOf('webhookFailing', {
      nodes: isConfigured ? failures.map(({ node }) => node) : unconfigured,
      severity: 'note',
      cause: isConfigured
        ? 'webhook deliveries are failing'
        : 'the webhook configuration is missing or outdated',
      detail: failures
        .map(
          ({ node, message, likelyCause, forMs, queued }) =>
            `${node}: failing for ${formatDuration(forMs)}, ${queued} queued: ${message}. ${likelyCause}`,
        )
        .join('\n'),
      consequence: 'Notifications may not arrive',
      actions: isConfigured
        ? [taskAction([], 'fix that error, then run', `${coordinator()} webhook test`)]
        : advisedActions(refusalAdvice.sendWebhookConfig().next),
    }),
  ];
}
