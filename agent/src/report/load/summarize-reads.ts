/** Groups the slow and large reads in the member's log by client and range. */
import { formatKey, healthKey, prefixRange, type SlowRead, slowReads } from '@etcd-agent/etcd';
import { linuxFiles, recentUnitLines } from '@etcd-agent/platform';
import { loadReportLimits, type ReadLoad } from '@etcd-agent/protocol';
import type { ReadLoadJob } from './job.js';

/** About 20,000 lines. This also limits the number of groups. */
const logBytesMax = 8 * 1024 ** 2;
/** `readTail` drops a partial character. */
const characterBytesMax = 4;
const portsMax = 10;

export async function summarizeReads({ log, logLevel, periodMs, limit }: ReadLoadJob): Promise<ReadLoad> {
  const sinceMs = Math.max(0, Date.now() - periodMs);
  const { lines, partial } =
    'unit' in log
      ? await recentUnitLines(log.unit, sinceMs, { bytesMax: logBytesMax })
      : await fileLines(log.file, sinceMs);
  return { rows: groupReads(slowReads(lines, sinceMs), limit), partial, logLevel };
}

async function fileLines(path: string, sinceMs: number) {
  const text = await linuxFiles.readTail(path, logBytesMax);
  const isCut = Buffer.byteLength(text) > logBytesMax - characterBytesMax;
  const firstMs = Date.parse(/"ts":"(.*?)"/.exec(text)?.[1] ?? '');
  return { lines: text.split('\n'), partial: isCut && !(firstMs < sinceMs) };
}

type Row = ReadLoad['rows'][number];

/** Selects the groups with the largest share of the bytes or of the time, and sorts them by bytes. */
export function groupReads(reads: readonly SlowRead[], limit: number): Row[] {
  const groups = new Map<string, Row>();
  const total = { bytes: 1, ms: 1 };
  for (const read of reads) {
    // Health probes are slow whenever the cluster is, but they do not load it.
    if (read.rangeEnd.length === 0 && formatKey(read.key) === healthKey) continue;
    const [, client, port] = /^(.{1,64}):(\d{1,5})$/.exec(read.remote ?? '') ?? [];
    const id = [
      client,
      ...[read.key, read.rangeEnd].map((key) => Buffer.from(key).toString('base64')),
    ].join();
    const row = groups.get(id) ?? emptyRow(client, read);
    groups.set(id, row);
    const tookMs = Math.round(read.tookMs);
    row.reads += 1;
    row.bytes += read.bytes;
    row.totalMs += tookMs;
    row.slowestMs = Math.max(row.slowestMs, tookMs);
    if (port !== undefined) row.ports = [...new Set([...row.ports, Number(port)])].slice(-portsMax);
    total.bytes += read.bytes;
    total.ms += tookMs;
  }
  const share = ({ bytes, totalMs }: Row) => Math.max(bytes / total.bytes, totalMs / total.ms);
  return [...groups.values()]
    .sort((a, b) => share(b) - share(a))
    .slice(0, limit)
    .sort((a, b) => b.bytes - a.bytes);
}

function emptyRow(client: string | undefined, { key, rangeEnd }: SlowRead): Row {
  const { end } = prefixRange(key);
  return {
    client: client === undefined ? null : formatKey(Buffer.from(client)),
    ports: [],
    key: formatKey(key.subarray(0, loadReportLimits.keyBytesMax)),
    rangeEnd: formatKey(rangeEnd.subarray(0, loadReportLimits.keyBytesMax)),
    isPrefix: end !== 'toLast' && Buffer.compare(end, rangeEnd) === 0,
    truncated: Math.max(key.length, rangeEnd.length) > loadReportLimits.keyBytesMax,
    reads: 0,
    bytes: 0,
    totalMs: 0,
    slowestMs: 0,
  };
}
