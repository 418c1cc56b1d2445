/** Collects what each host still has of one history, as the input of `planSalvage`. */

import { salvage } from '@etcd-agent/etcd';
import type { CommandContext } from '../../../base/context.js';
import { callWithProgress } from '../../../cluster/agents/data-call.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';

export interface HostSurvey {
  readonly history: string;
  /** Each `owner` is a node name. */
  readonly sources: salvage.SalvageSources;
  readonly hasQuorum: boolean;
  readonly hosts: readonly SurveyedHost[];
  readonly skipped: readonly SkippedHost[];
}

interface SurveyedHost {
  readonly node: string;
  readonly link: NodeLink;
  readonly canReplay: boolean;
  readonly dataDir: string;
  /** Describes the files that are unreadable or were ignored. */
  readonly problems: readonly string[];
}

interface SkippedHost {
  readonly node: string;
  readonly why: string;
}

export async function surveyHosts(
  { progress }: Pick<CommandContext, 'progress'>,
  links: readonly NodeLink[],
  history: string,
  { withDatabases = true } = {},
): Promise<HostSurvey> {
  const { responded, unreachable } = await progress.phase('Read the data on each host', (report) =>
    queryAgents({ links, failures: [] }, async (link) => ({
      link,
      survey: await callWithProgress(link, report, 'salvage.survey', { history, withDatabases }),
    })),
  );
  const skipped = unreachable.map(({ nodeAddress, failure }): SkippedHost => {
    if (failure.parts.exit === 'interrupted') throw failure;
    return { node: nodeAddress.name, why: failure.parts.what };
  });
  const surveys = responded.map(({ value }) => value.survey);
  let sources = combine(surveys.map(({ current }) => current));
  const hosts: SurveyedHost[] = [];
  for (const { link, survey } of responded.map(({ value }) => value)) {
    const node = link.nodeAddress.name;
    const problems = [...survey.problems];
    for (const quarantine of survey.quarantined.toReversed()) {
      const extended = combine([sources, quarantine]);
      // A member is also replaced if it has entries that the cluster has lost.
      if (isForked(extended) && !isForked(sources))
        problems.push(
          ...quarantine.logs.map(({ name }) => `${name} is ignored, because it contradicts a newer log`),
        );
      else sources = extended;
    }
    hosts.push({ node, link, canReplay: survey.canReplay, dataDir: survey.dataDir, problems });
  }
  return { history, sources, hasQuorum: surveys.some(({ hasQuorum }) => hasQuorum), hosts, skipped };
}

function combine(parts: readonly salvage.SalvageSources[]): salvage.SalvageSources {
  return {
    logs: parts.flatMap(({ logs }) => logs),
    databases: parts.flatMap(({ databases }) => databases),
    bases: parts.flatMap(({ bases }) => bases),
    knownIndex: Math.max(0, ...parts.map(({ knownIndex }) => knownIndex)),
  };
}

function isForked(sources: salvage.SalvageSources): boolean {
  return salvage.planSalvage(sources, { entries: 'none' }).kind === 'forked';
}
