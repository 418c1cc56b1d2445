/** Replays the recorded facts of real incidents. docs/dev/testing.md describes how to record them again. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exitCodes, explainContradictions, liveContradictions } from '../worlds/incidents/contradictions.js';
import type { View } from '../worlds/incidents/coordinator-host.js';
import { allNodes, pagesOperator, summaryOf } from '../worlds/incidents/incident.js';
import { readRecording, recordingsDir } from '../worlds/incidents/recordings.js';
import { commandIncidents } from '../worlds/incidents/table/commands.js';
import { hostIncidents } from '../worlds/incidents/table/hosts.js';
import { networkIncidents } from '../worlds/incidents/table/networks.js';
import { olderAgentIncidents } from '../worlds/incidents/table/older-agents.js';
import { resourceIncidents } from '../worlds/incidents/table/resources.js';
import { systemdIncidents } from '../worlds/incidents/table/systemd.js';

// An import would make Vitest transform the compiled coordinator, which takes much longer than the tests.
const coordinator: typeof import('@etcd-agent/coordinator') = createRequire(import.meta.url)(
  '@etcd-agent/coordinator',
);
const views = await coordinator.loadStatusViews();
const incidents = [
  ...hostIncidents,
  ...resourceIncidents,
  ...commandIncidents,
  ...networkIncidents,
  ...olderAgentIncidents,
  ...systemdIncidents,
];

for (const { name, expected, pages } of incidents)
  test(`every view names the cause of a recorded incident: ${name}`, async () => {
    const diagnosis = views.diagnose(readRecording(name));
    const status: View = {
      ...JSON.parse(JSON.stringify(views.statusDocument(diagnosis))),
      exit: exitCodes[diagnosis.exit as keyof typeof exitCodes],
    };
    await expect(`${views.statusPage(diagnosis)}\n`).toMatchFileSnapshot(join(recordingsDir, `${name}.txt`));
    expect(summaryOf(status)).toEqual(expected);
    if (pages) expect(pagesOperator(status)).toBe(true);

    for (const node of allNodes) {
      const explain = { ...status, problems: views.problemsAffecting(node, diagnosis) };
      expect(explainContradictions(status, explain, node)).toEqual([]);
      expect(JSON.stringify(views.explainSections(node, diagnosis, undefined))).not.toMatch(/undefined|NaN/);
    }
    const live = views.buildLiveCluster(diagnosis, {
      observedAt: diagnosis.facts.at.toISOString(),
      runningCommand: null,
      quotas: new Map(),
      timeline: [],
    });
    expect(liveContradictions(status, live)).toEqual([]);
  });

type Facts = Parameters<typeof views.diagnose>[0];

/** The fields of an agent's report, and whether they can cause more than a note. */
const optionalFacts = {
  ...{
    view: true,
    healing: true,
    waitDurations: true,
    latency: true,
    uploads: true,
    log: true,
    lacksRevocations: true,
  },
  ...{
    webhook: false,
    rewritten: false,
    outages: false,
    rejected: false,
    diskBudget: false,
    stateCopy: false,
    caKeyFiles: false,
  },
};

/** Returns the facts that would have been gathered if one query had failed on these nodes. */
function withFailedQuery(facts: Facts, fact: string, nodes: readonly string[]): Facts {
  const reports = facts.agents.reports.map((report) =>
    nodes.includes(report.node) ? { ...report, [fact]: undefined } : report,
  );
  const derived = { uploads: 'uploads', webhook: 'webhook', view: 'scheduleHistory' }[fact];
  return {
    ...facts,
    ...(derived !== undefined && { [derived]: undefined }),
    agents: { ...facts.agents, reports },
    unread: nodes.map((node) => ({ fact: fact as never, node, why: 'the query failed' })),
  };
}

for (const { name } of incidents)
  test(`no failed query turns a recorded incident into good news or an outage: ${name}`, () => {
    const facts = readRecording<Facts>(name);
    const { exit, reports } = views.diagnose(facts);
    const nodes = reports.map(({ node }) => node);
    for (const failing of nodes.length === 0 ? [] : [...nodes.map((node) => [node]), nodes])
      for (const [fact, mayHideProblem] of Object.entries(optionalFacts)) {
        const diagnosis = views.diagnose(withFailedQuery(facts, fact, failing));
        const context = `${fact} on ${failing}`;
        expect(diagnosis.exit, context).toBe(exit === 'ok' && mayHideProblem ? 'degraded' : exit);
        expect(diagnosis.problems.find(({ id }) => id === 'queryFailed')?.nodes, context).toEqual(failing);
      }
  });

test('every recording belongs to an incident, and has no key or temporary path', () => {
  const files = readdirSync(recordingsDir);
  const names = incidents.map(({ name }) => name);
  expect(files.filter((file) => !names.includes(file.replace(/\.(json|txt)$/, '')))).toEqual([]);
  const isPrivate = (file: string) =>
    /-----BEGIN|etcd-agent-test|\.cache\//.test(readFileSync(join(recordingsDir, file), 'utf8'));
  expect(files.filter(isPrivate)).toEqual([]);
});
