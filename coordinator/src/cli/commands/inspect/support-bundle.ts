/** `coordinator support-bundle`: collects diagnostics into an archive for a bug report. */
import { statSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { redactForSharing } from '@etcd-agent/platform';
import { formatBytes, logBytesMax } from '@etcd-agent/protocol';
import { pack } from 'tar-stream';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import {
  type AgentResponses,
  failedAgentNotes,
  queryAgents,
  withAvailableAgents,
} from '../../../cluster/agents/query-agents.js';
import { readNewestEvents } from '../../../cluster/events/read-events.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { diagnose } from '../../../cluster/status/diagnose.js';
import { gatherClusterFacts } from '../../../cluster/status/gather.js';
import { version } from '../../../version.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { statusDocument } from '../../status/status-document.js';
import { redactKeyPrefixes, redactKeyPrefixField } from './redact-key-prefixes.js';

export async function supportBundleHandler(
  { stateDir, progress }: CommandContext,
  { file }: CliOptions<'support-bundle'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const folder = `${cluster.topology.name}-support-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}`;
  const path = file ?? `${folder}.tar.gz`;
  const { files, silent } = await progress.phase('Collect diagnostics from the agents', () =>
    collect(cluster),
  );
  await writeBundle(path, folder, files);
  const { size: bytes } = statSync(path);
  const contents = files.map(({ path: name, what, text }) => ({
    path: name,
    what,
    bytes: Buffer.byteLength(text),
  }));
  return {
    document: {
      kind: 'SupportBundle',
      file: path,
      bytes,
      files: contents,
      silent: silent.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
    },
    table: renderTable(
      ['FILE', 'SIZE', 'CONTENT'],
      contents.map((each) => [each.path, formatBytes(each.bytes), each.what]),
    ),
    notes: [
      ...failedAgentNotes(silent, 'is not included'),
      `${path} (${formatBytes(bytes)}) contains host names and addresses, but no keys, tokens or etcd data. Review it before sharing.`,
    ],
  };
}

interface BundledFile {
  readonly path: string;
  readonly what: string;
  readonly text: string;
}

interface Collected {
  readonly files: readonly BundledFile[];
  readonly silent: AgentResponses<unknown>['unreachable'];
}

const eventsMax = 1_000;

/** Collects versions, status, events and recent logs. Excludes private keys, tokens and etcd data. */
async function collect(cluster: Cluster): Promise<Collected> {
  const [status, responses] = await Promise.all([
    orError(async () => statusDocument(diagnose(await gatherClusterFacts(cluster)))),
    withAvailableAgents(cluster, cluster.nodeAddresses, (connections) =>
      queryAgents(connections, filesOfNode),
    ),
  ]);
  const versions = {
    coordinator: version,
    node: process.version,
    agents: Object.fromEntries(
      responses.responded.map(({ nodeAddress, value }) => [nodeAddress.name, value.version]),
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
    ...responses.responded.flatMap(({ value }) => value.files.filter(({ text }) => text !== '')),
  ];
  return {
    files: files.map((file) => ({ ...file, text: redactForSharing(file.text) })),
    silent: responses.unreachable,
  };
}

/** Collects the diagnostic files for one node. If a request fails, its file contains the error instead. */
async function filesOfNode(link: NodeLink): Promise<{ version: string; files: readonly BundledFile[] }> {
  const { name } = link.nodeAddress;
  const log = async (of: 'agent' | 'etcd') => {
    const read = await orError(() => link.call('logs.read', { of, bytesMax: logBytesMax }));
    return 'text' in read ? redactKeyPrefixes(read.text) : json(read);
  };
  const [observation, healing, recent, agentLog, etcdLog] = await Promise.all([
    orError(() => link.call('node.observe', {})),
    orError(() => link.call('heal.status', {})),
    orError(() =>
      readNewestEvents(link, { limit: eventsMax, sinceMs: undefined, includesOutageReports: true }),
    ),
    log('agent'),
    log('etcd'),
  ]);
  const events =
    'events' in recent
      ? recent.events.map((event) => `${JSON.stringify(event, redactKeyPrefixField)}\n`).join('')
      : json(recent);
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

async function orError<T extends object>(query: () => Promise<T>): Promise<T | { readonly error: string }> {
  try {
    return await query();
  } catch (error) {
    return { error: (error as Error).message };
  }
}

function json(value: unknown): string {
  return `${JSON.stringify(value, redactKeyPrefixField, 2)}\n`;
}

/**
 * Writes a .tar.gz archive to `path`, readable only by its owner. Throws Failure if the file
 * already exists or cannot be written, and never leaves a partial file behind.
 */
async function writeBundle(path: string, folder: string, files: readonly BundledFile[]): Promise<void> {
  const handle = await open(path, 'wx', 0o600).catch((error: NodeJS.ErrnoException) => {
    const what = error.code === 'EEXIST' ? `${path} already exists` : `cannot write ${path} (${error.code})`;
    throw new Failure({ exit: 'refused', what, ...refusalAdvice.fileExists() }, { cause: error });
  });
  const archive = pack();
  for (const { path: name, text } of files) archive.entry({ name: `${folder}/${name}`, mode: 0o600 }, text);
  archive.finalize();
  try {
    await pipeline(archive, createGzip(), handle.createWriteStream());
  } catch (error) {
    await rm(path, { force: true });
    const { message } = error as Error;
    throw new Failure({ exit: 'failed', what: `cannot write ${path}: ${message}` }, { cause: error });
  }
}
