/** The results of the `scale` benchmark, and their table. */
export interface ScaleRow {
  readonly what: string;
  readonly seconds: number;
  readonly floorSeconds?: number | undefined;
  readonly ratioMax?: number;
  /** See `MeasuredCommand`. */
  readonly linkBytes?: number;
  readonly totalLinkBytes?: number;
  readonly linkBytesMax?: number;
  readonly coordinatorMB?: number | undefined;
  readonly outageSeconds?: number | undefined;
}

export interface ScaleResult {
  readonly keys: number;
  readonly version: string;
  readonly bytes: number;
  readonly link: string;
  readonly rows: readonly ScaleRow[];
  readonly peakMB: Readonly<Record<string, number>>;
}

const headings = [
  'SECONDS',
  'FLOOR',
  'RATIO',
  'TARGET',
  'OUTAGE',
  'RATIO',
  'LINK MB',
  'TARGET',
  'COPIES',
  'AFTER MB',
  'RSS MB',
];

export function scaleTable({ keys, version, bytes, link, rows, peakMB }: ScaleResult): string {
  const peaks = Object.entries(peakMB).map(([role, megabytes]) => `${role} ${megabytes}`);
  const lines = [
    `${keys} keys, ${(bytes / 1e6).toFixed(0)} MB, etcd ${version}, ${link} link`,
    lineOf('', headings),
    ...rows.map((row) => lineOf(row.what, cellsOf(row, bytes))),
    "LINK MB crossed the coordinator's link until the cluster served, and AFTER MB afterward. RSS MB is the coordinator's peak.",
    `peak MB: ${peaks.join(', ')}`,
  ];
  return `${lines.join('\n')}\n\n`;
}

function cellsOf(row: ScaleRow, databaseBytes: number): (string | undefined)[] {
  const { seconds, floorSeconds, outageSeconds, linkBytes, totalLinkBytes = 0 } = row;
  return [
    seconds.toFixed(1),
    floorSeconds?.toFixed(1),
    quotient(seconds, floorSeconds),
    floorSeconds === undefined ? undefined : row.ratioMax?.toString(),
    outageSeconds?.toFixed(1),
    quotient(outageSeconds, floorSeconds),
    quotient(linkBytes, 1e6),
    quotient(row.linkBytesMax, 1e6),
    quotient(linkBytes, databaseBytes),
    linkBytes === undefined ? undefined : quotient(totalLinkBytes - linkBytes, 1e6),
    row.coordinatorMB?.toString(),
  ];
}

function quotient(dividend: number | undefined, divisor: number | undefined): string | undefined {
  return dividend === undefined || divisor === undefined ? undefined : (dividend / divisor).toFixed(2);
}

function lineOf(what: string, cells: readonly (string | undefined)[]): string {
  return `${what.padEnd(24)}${cells.map((cell = '') => cell.padStart(9)).join('')}`.trimEnd();
}
