/**
 * Finds slow and large reads in etcd's log. By default, every version logs "took too long" for a read above 100 ms.
 * etcd 3.5 and later also log "request stats", which has the client's address, above 300 ms. At the debug level, etcd
 * 3.4 and later log "request stats" for every request.
 */
import { parseJsonLogLine } from './log-lines.js';

export interface SlowRead {
  /** The client's `HOST:PORT`, if it was logged. */
  readonly remote: string | undefined;
  readonly key: Uint8Array;
  /** Empty for a single key. */
  readonly rangeEnd: Uint8Array;
  /** The size of the response. */
  readonly bytes: number;
  readonly tookMs: number;
}

interface LoggedRead extends Omit<SlowRead, 'key' | 'rangeEnd'> {
  /** The request in protobuf's text format. */
  readonly request: string;
  /** NaN if the line has no timestamp, as when etcd 3.3 logs to the journal. */
  readonly atMs: number;
}

/** A read below both limits is ignored. Only the debug level logs those. */
const notable = { tookMs: 100, bytes: 1024 ** 2 };
/** Longer lines are ignored. The journal splits them at 48 KiB. */
const lineCharsMax = 64 * 1024;

/** Returns each read logged since `sinceMs` once, even if it has two lines. `lines` must be in log order. */
export function slowReads(lines: Iterable<string>, sinceMs: number): SlowRead[] {
  const complete: LoggedRead[] = [];
  const withoutClient = new Map<string, LoggedRead[]>();
  for (const line of lines) {
    if (line.length > lineCharsMax || !/took too long|request stats/.test(line)) continue;
    const read = line.startsWith('{') ? readZap(line) : readCapnslog(line);
    if (read === undefined || read.atMs < sinceMs) continue;
    if (read.tookMs < notable.tookMs && read.bytes < notable.bytes) continue;
    const earlier = withoutClient.get(read.request) ?? [];
    if (read.remote === undefined) {
      earlier.push(read);
      withoutClient.set(read.request, earlier);
    } else {
      // A line that was logged while this request ran describes the same read.
      if ((earlier.at(-1)?.atMs ?? 0) >= read.atMs - read.tookMs) earlier.pop();
      complete.push(read);
    }
  }
  return [...withoutClient.values(), complete].flat().flatMap(({ request, remote, bytes, tookMs }) => {
    const range = rangeOf(request);
    return range === undefined ? [] : { ...range, remote, bytes, tookMs };
  });
}

function readZap(line: string): LoggedRead | undefined {
  const entry = parseJsonLogLine(line) ?? {};
  const text = (name: string) => String(entry[name] ?? '');
  const atMs = Date.parse(text('ts'));
  if (entry.msg === 'apply request took too long' && text('prefix').startsWith('read-only'))
    return { atMs, remote: undefined, request: text('request'), ...figures(text('response'), text('took')) };
  if (entry.msg !== 'request stats' || !/^\/etcdserverpb\.KV\/(Range|Txn)$/.test(text('response type')))
    return undefined;
  // A read that failed has the size -1.
  const measured = figures(`size:${text('response size')}`, text('time spent'));
  return { atMs, remote: text('remote'), request: text('request content'), ...measured };
}

function readCapnslog(line: string): LoggedRead | undefined {
  const [, quoted, response = '', took = ''] =
    /read-only \w+ request "((?:[^"\\]|\\.)*)" with result "(.*)" took too long \((.*)\)/.exec(line) ?? [];
  if (quoted === undefined) return undefined;
  const atMs = Date.parse(/^\d{4}-\S+ \S+/.exec(line)?.[0].replace(' ', 'T') ?? '');
  return { atMs, remote: undefined, request: unquote(quoted).toString(), ...figures(response, took) };
}

const unitsMs: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

/** Parses a response summary such as `range_response_count:8 size:1120`, and a Go duration such as `1m2.5s`. */
function figures(response: string, took: string): Pick<SlowRead, 'bytes' | 'tookMs'> {
  let tookMs = 0;
  for (const [, amount, unit = ''] of took.matchAll(/(\d+(?:\.\d+)?)([^\d.]+)/g))
    tookMs += Number(amount) * (unitsMs[unit] ?? 0);
  return { bytes: Number(/size:(\d{1,15})$/.exec(response)?.[1] ?? 0), tookMs };
}

/** Returns the range of a read, or the first range of a transaction. Returns undefined if the transaction can write. */
function rangeOf(request: string): Pick<SlowRead, 'key' | 'rangeEnd'> | undefined {
  const fields = [...request.matchAll(/(\w+):\s*(?:"((?:[^"\\]|\\.)*)")?/g)];
  const names = fields.map(([, name]) => name);
  if (names.includes('request_put') || names.includes('request_delete_range')) return undefined;
  const at = names.indexOf('request_range') + 1;
  if (names[at] !== 'key') return undefined;
  const rangeEnd = names[at + 1] === 'range_end' ? fields[at + 1]?.[2] : '';
  return { key: unquote(fields[at]?.[2] ?? ''), rangeEnd: unquote(rangeEnd ?? '') };
}

const controls: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Decodes the escapes of protobuf's text format: octal through etcd 3.6, and hexadecimal or Unicode in 3.7. */
function unquote(text: string): Buffer {
  const parts = text.matchAll(/\\([0-7]{3})|\\x([0-9a-f]{2})|\\u([0-9a-f]{4})|\\(.)|[^\\]+/g);
  return Buffer.concat(
    [...parts].map(([plain, octal, hex, unicode, letter]) => {
      if (octal !== undefined) return Buffer.of(Number.parseInt(octal, 8));
      if (hex !== undefined) return Buffer.from(hex, 'hex');
      if (unicode !== undefined) return Buffer.from(String.fromCharCode(Number.parseInt(unicode, 16)));
      return Buffer.from(letter === undefined ? plain : (controls[letter] ?? letter));
    }),
  );
}
