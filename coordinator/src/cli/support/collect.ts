/** Collects versions, status, events and recent logs for a bug report. Excludes private keys, tokens and etcd data. */
import { shareableText } from '@etcd-agent/platform';
import { logBytesMax } from '@etcd-agent/protocol';
import { type Answers, askAgents, withAgents } from '../../cluster/core/ask-agents.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { readNewestEvents } from '../../cluster/events/read-events.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { clusterStatus } from '../../cluster/status/cluster-status.js';
import { gatherStatus } from '../../cluster/status/gather.js';
import { version } from '../../version.js';
import { statusDocument } from '../output/status.js';

export interface BundledFile {
  readonly path: string;
  readonly what: string;
  readonly text: string;
}

export interface Collected {
  readonly files: readonly BundledFile[];
  readonly silent: Answers<unknown>['silent'];
}

const eventsMax = 1_000;

export async function collect(cluster: Cluster): Promise<Collected> {
  const [status, answers] = await Promise.all([
    orWhyNot(async () => statusDocument(clusterStatus(await gatherStatus(cluster)))),
    withAgents(cluster, cluster.nodeAddresses, (reached) => askAgents(reached, filesOfNode)),
  ]);
  const versions = {
    coordinator: version,
    node: process.version,
    agents: Object.fromEntries(
      answers.answered.map(({ nodeAddress, value }) => [nodeAddress.name, value.version]),
    ),
  };
  const topology = (await cluster.state.text('cluster.yaml')) ?? '';
  const files: readonly BundledFile[] = [
    { path: 'versions.json', what: 'versions of the coordinator and agents', text: json(versions) },
    {
      path: 'status.json',
      what: 'health of the cluster, members, agents and certificates',
      text: json(status),
    },
    { path: 'cluster.yaml', what: 'topology, including host names and addresses', text: topology },
    // Skip empty files, such as the agent log on a host without a systemd journal.
    ...answers.answered.flatMap(({ value }) => value.files.filter(({ text }) => text !== '')),
  ];
  return {
    files: files.map((file) => ({ ...file, text: shareableText(file.text) })),
    silent: answers.silent,
  };
}

/**
 * Collects the diagnostic files for one node. If a request fails, for example because the agent is too old to support
 * it, the corresponding file contains the error instead.
 */
async function filesOfNode(link: NodeLink): Promise<{ version: string; files: readonly BundledFile[] }> {
  const { name } = link.nodeAddress;
  const log = async (of: 'agent' | 'etcd') => {
    const read = await orWhyNot(() => link.call('logs.read', { of, bytesMax: logBytesMax }));
    return 'text' in read ? read.text : json(read);
  };
  const [observation, healing, recent, agentLog, etcdLog] = await Promise.all([
    orWhyNot(() => link.call('node.observe', {})),
    orWhyNot(() => link.call('heal.status', {})),
    orWhyNot(() => readNewestEvents(link, { limit: eventsMax, sinceMs: undefined })),
    log('agent'),
    log('etcd'),
  ]);
  const events =
    'events' in recent ? recent.events.map((event) => `${JSON.stringify(event)}\n`).join('') : json(recent);
  const file = (path: string, what: string, text: string) => ({ path: `${name}/${path}`, what, text });
  return {
    version: link.hello.version,
    files: [
      file('observation.json', 'state of etcd, its data directory and certificates', json(observation)),
      file('healing.json', 'healing settings, repair history and reasons for blocked repairs', json(healing)),
      file('events.jsonl', `last ${eventsMax} agent events`, events),
      file('agent.log', 'recent etcd-agent log lines', agentLog),
      file('etcd.log', 'recent etcd log lines, excluding requests', etcdLog),
    ],
  };
}

async function orWhyNot<T extends object>(ask: () => Promise<T>): Promise<T | { readonly error: string }> {
  try {
    return await ask();
  } catch (error) {
    return { error: (error as Error).message };
  }
}

function json(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
