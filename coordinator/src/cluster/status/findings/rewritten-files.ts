/** The finding about managed files that another program has changed. */

import type { RewrittenFile } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { isRestartPending } from '../../specs/plan/pending-restart.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { hasChangeToResume } from './changes.js';
import type { Finding } from './finding.js';

type RewrittenFileRow = { readonly node: string } & RewrittenFile;

/** The JSON output lists all names. */
const settingsShownMax = 4;

export function checkRewrittenFiles(summary: ClusterSummary): Finding {
  const files = summary.reports.flatMap(({ node, rewritten }) =>
    (rewritten?.files ?? []).map((file) => ({ node, ...file })),
  );
  const json = { rewrittenFiles: files };
  if (files.length === 0) return { json };
  return {
    section: 'files',
    lines: ["another program changed files that the agent manages; the agent's version wins:"],
    table: {
      head: ['NODE', 'FILE', 'TIMES IN 24H', 'LAST', 'STATE', 'SETTINGS'],
      rows: files.map((row) => [
        row.node,
        row.path,
        String(row.count),
        row.lastAt,
        stateOf(row),
        settingsOf(row),
      ]),
    },
    problems: files.map(({ node, path }) => `${node}: another program changed ${path}`),
    json,
    next: [
      `stop Ansible, Puppet or any other tool from managing the listed files; to keep a setting, put it in the topology, then: ${suggestedApplyCommand()}`,
      ...restartAdvice(files, summary),
    ],
  };
}

/** Omits the nodes that the next step of another finding restarts. */
function restartAdvice(files: readonly RewrittenFileRow[], summary: ClusterSummary): string[] {
  const pending = summary.agents
    .filter(({ pendingRestart }) => pendingRestart !== null && isRestartPending(pendingRestart))
    .map(({ name }) => name);
  const loaded = files.filter(({ node, restartPending }) => restartPending && !pending.includes(node));
  const nodes = [...new Set(loaded.map(({ node }) => node))];
  if (nodes.length === 0 || hasChangeToResume(summary)) return [];
  return [
    `${coordinator()} restart ${nodes.join(' ')}   # etcd was started with another program's version of a file`,
  ];
}

function stateOf({ response, deleted, restorePending, restartPending }: RewrittenFileRow): string {
  if (response === 'block') return restorePending ? 'can start a second etcd' : 'second etcd blocked';
  const restore =
    response === 'override' ? ['overridden by drop-ins'] : restorePending ? ['not restored yet'] : [];
  return [deleted ? 'deleted' : 'rewritten', ...restore, ...(restartPending ? ['restart pending'] : [])].join(
    ', ',
  );
}

function settingsOf({ settings }: RewrittenFileRow): string {
  const more = settings.length - settingsShownMax;
  return settings.slice(0, settingsShownMax).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
