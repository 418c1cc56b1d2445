/** `coordinator data top`. The agents have already escaped all keys, users and addresses. */
import {
  formatBytes,
  formatDuration,
  type ReadLoad,
  type WriteLoad,
  type WriteRanking,
} from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { failedAgentNotes, failedAgentsDocument } from '../../../cluster/agents/query-agents.js';
import { type ClusterLoad, measureLoad } from '../../../operations/data/load/measure-load.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

/** JSON and YAML output have the rest of a longer key. */
const nameCharsMax = 120;

export async function dataTopHandler(
  context: CommandContext,
  options: CliOptions<'data top'>,
): Promise<CommandView> {
  return clusterLoadView(await measureLoad(context, options), options.periodMs);
}

export function clusterLoadView(load: ClusterLoad, periodMs: number): CommandView {
  const { writes, reads, silent } = load;
  const readRows = reads
    .flatMap(({ nodeAddress, value }) => value.rows.map((row) => ({ node: nodeAddress.name, ...row })))
    .sort((a, b) => b.bytes - a.bytes);
  const caveats = [...writeCaveats(load), ...readCaveats(load)];
  return {
    document: {
      kind: 'DataTop',
      writes: writes === undefined ? null : { node: writes.node, ...writes.load },
      reads: { periodMs, nodes: reads.map(({ nodeAddress }) => nodeAddress.name), rows: readRows },
      caveats,
      silent: failedAgentsDocument(silent),
    },
    table: [
      ...(writes === undefined ? ['Writes: no WAL could be read'] : writeSections(writes.node, writes.load)),
      reads.length === 0 ? 'Slow or large reads: no log could be read' : readSection(readRows, periodMs),
    ].join('\n\n'),
    exit: silent.length === 0 ? 'ok' : 'degraded',
    notes: [...caveats, ...failedAgentNotes(silent, 'was skipped')],
  };
}

function writeSections(node: string, load: WriteLoad): string[] {
  const { total, operations, sampleMs, recentMs, keys, prefixes, users } = load;
  const perSecond = (amount: number) => (amount * 1000) / sampleMs;
  const rates = ({ sampledWrites, sampledBytes }: WriteLoad['total']) => [
    String(Number(perSecond(sampledWrites).toPrecision(3))),
    formatBytes(Math.round(perSecond(sampledBytes))),
  ];
  const [writeRate, byteRate] = rates(total);
  const kinds = Object.entries({
    puts: operations.puts,
    deletes: operations.deletes,
    'range deletes': operations.rangeDeletes,
    'lease grants': operations.leaseGrants,
    'lease revocations': operations.leaseRevocations,
  }).flatMap(([kind, count]) => (count === 0 ? [] : `${kind}: ${count}`));
  const span =
    recentMs === null
      ? `raft entries ${load.firstIndex} to ${load.lastIndex}`
      : `last ${formatDuration(recentMs)}`;
  const summary = [
    load.partial
      ? 'Writes now: unknown'
      : `Writes now (${formatDuration(sampleMs)} sample): ${total.sampledWrites === 0 ? 'none' : `${writeRate}/s, ${byteRate}/s`}`,
    `Recent writes (WAL of ${node}, ${span}): ${total.writes === 0 ? 'none' : `${formatBytes(total.bytes)}; ${kinds.join(', ')}`}`,
  ];
  const hasUsers = users.rows.some(({ name }) => name !== '');
  const ranked = (title: string, { rows }: WriteRanking, withUser: boolean) =>
    rows.length === 0
      ? []
      : renderTable(
          ['WRITES/S', 'BYTES/S', 'RECENT WRITES', 'RECENT BYTES', ...(withUser ? ['USER'] : []), title],
          rows.map((row) => [
            ...rates(row),
            ...[String(row.writes), formatBytes(row.bytes)].map((cell) =>
              row.approximate ? `${cell}+` : cell,
            ),
            ...(withUser
              ? [`${shortened(row.user, false) || '-'}${row.otherUsers ? ' and others' : ''}`]
              : []),
            shortened(row.name, row.truncated),
          ]),
        );
  return [
    summary.join('\n'),
    ranked('KEY', keys, hasUsers),
    ranked('PREFIX', prefixes, hasUsers),
    hasUsers ? ranked('USER', users, false) : [],
  ].flat();
}

type ReadRow = ReadLoad['rows'][number] & { readonly node: string };

function readSection(rows: readonly ReadRow[], periodMs: number): string {
  const title = `Slow or large reads (last ${formatDuration(periodMs)}):`;
  if (rows.length === 0) return `${title} none logged`;
  return `${title}\n${renderTable(
    ['NODE', 'CLIENT', 'READS', 'AVG SIZE', 'AVG TIME', 'MAX TIME', 'RANGE'],
    rows.map((row) => [
      row.node,
      row.ports.length === 1 ? `${row.client}:${row.ports[0]}` : (row.client ?? ''),
      String(row.reads),
      formatBytes(Math.round(row.bytes / row.reads)),
      `${Math.round(row.totalMs / row.reads)} ms`,
      `${row.slowestMs} ms`,
      rangeText(row),
    ]),
  )}`;
}

function rangeText({ key, rangeEnd, isPrefix, truncated }: ReadRow): string {
  const from = shortened(key, truncated);
  if (rangeEnd === '') return from;
  if (isPrefix) return `${from} (prefix)`;
  // etcd uses a zero byte both for the lowest key and for a range without an end.
  if (rangeEnd === '\\x00') return key === rangeEnd ? '(all keys)' : `${from} to the last key`;
  return `${from} to ${shortened(rangeEnd, truncated)}`;
}

function shortened(name: string, isTruncated: boolean): string {
  // A space at either end would be invisible in a table.
  const visible = name.replace(/^ | $/g, '\\x20');
  const letters = [...visible];
  return isTruncated || letters.length > nameCharsMax
    ? `${letters.slice(0, nameCharsMax).join('')}...`
    : visible;
}

function writeCaveats({ writes, members, isFull }: ClusterLoad): string[] {
  if (writes === undefined) return [];
  const { keys, prefixes, users, total, partial } = writes.load;
  const caveats: string[] = [];
  if (isFull)
    caveats.push(
      'a NOSPACE alarm is active: etcd rejects puts before they reach the WAL, so clients that still try to write are not counted',
    );
  if (partial)
    caveats.push(
      `${writes.node}: reading the WAL timed out, so the newest writes are missing and the rates are too low`,
    );
  if (members.find(({ node }) => node === writes.node)?.healthy !== true)
    caveats.push(`${writes.node} is not healthy, so its WAL may lack the latest writes`);
  if ([keys, prefixes, users].some(({ overflowed }) => overflowed))
    caveats.push(
      'too many keys to count exactly: approximate counts (+) can be too low by 0.2 % of the total',
    );
  if (total.writes > 0 && users.rows.every(({ name }) => name === ''))
    caveats.push('no users are shown, because the writers used neither a login nor a client certificate');
  return caveats;
}

function readCaveats({ reads, members }: ClusterLoad): string[] {
  const perNode = reads.flatMap(({ nodeAddress: { name }, value: { logLevel, partial } }) => {
    const version = members.find(({ node }) => node === name)?.version ?? '';
    const caveats = partial
      ? [`${name}: the log is too large or too slow to read, so only its end was searched`]
      : [];
    if (!['debug', 'info', 'warn'].includes(logLevel))
      caveats.push(`${name}: etcd does not log slow reads at the log level ${logLevel}`);
    else if (version.startsWith('3.3.') || (version.startsWith('3.4.') && logLevel !== 'debug'))
      caveats.push(`${name}: etcd ${version} does not log client addresses at the log level ${logLevel}`);
    return caveats;
  });
  return [...perNode, 'by default, etcd logs only reads above 100 ms, and their client only above 300 ms'];
}
