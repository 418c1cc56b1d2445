/**
 * Compares a sample of output in the manual with what a program printed, and renews it. In a sample, `…` stands for any
 * text, or for any lines if it is alone on its line. Empty lines and the width of columns do not count.
 */
import { stripVTControlCharacters } from 'node:util';

const ellipsis = '…';

/** The values that differ between two runs, or between a test's hosts and a reader's. The order matters. */
const variableParts: readonly RegExp[] = [
  // A part of a UUID, such as 874d, can look like a duration.
  /\b[0-9a-f]{8}(-[0-9a-f]{4,12}){4}\b/g,
  // Times and durations.
  /\d{4}-\d\d-\d\d([T ][\d:.]+Z?( UTC)?)?|\b\d\d:\d\d(:\d\d(\.\d+)?)?\b/g,
  /\b\d+(\.\d+)? ?(ms|s|min|h|d|days?|years?)\b( \d+ ?(s|min|h)\b)?/g,
  // Addresses, ports and etcd versions.
  /(https?:\/\/)?\b\d+\.\d+\.\d+\.\d+(:\d+| port \d+)?|\b3\.\d\.\d+\b/g,
  // Paths, but not the keys in etcd.
  /(?<![\w/])\/(etc|home|mnt|opt|root|run|srv|tmp|usr|var)\b[^\s,;:)]*|\S+\.snapshot\.db\b/g,
  // IDs, revisions and sizes.
  /\b[0-9a-f]{8,}(-[0-9a-f]{4,})*\b|(?<=\b(revisions?|index|term|generation|pid|PID) )\d+(-\d+)?|(?<=@)[\w.-]+/g,
  /\b\d+(\.\d+)? ?(B|[KMGT]iB)\b/g,
  // Any member can be the leader.
  /\betcd\d\b|\b(leader|follower)\b/g,
];

export class SampleComparison {
  /** `varies` matches further values that differ between runs, such as the numbers in a table. */
  constructor(
    private readonly printed: string,
    private readonly varies: readonly RegExp[] = [],
  ) {}

  matches(sample: readonly string[]): boolean {
    const lines = sample.map((line) => this.#normalize(line)).filter((line) => line !== '');
    if (lines.every((line) => line === ellipsis)) return false;
    const pattern = lines.map((line) => (line === ellipsis ? '(?:.*\\n)*?' : `${patternOf(line)}\\n`));
    const printed = this.#lines().map((line) => this.#normalize(line));
    return new RegExp(`^${pattern.join('')}$`).test(`${printed.filter((line) => line !== '').join('\n')}\n`);
  }

  /** Replaces each run of the sample's lines with the printed lines that resemble it most. An empty sample gets them all. */
  renew(sample: readonly string[]): string[] {
    const printed = this.#lines();
    const runs = splitAtEllipses(sample);
    if (runs.every((run) => run.length === 0)) return printed;
    let from = 0;
    return runs.flatMap((run, at) => {
      const gap = at === 0 ? [] : [ellipsis];
      const [first] = run;
      const last = run.at(-1);
      if (first === undefined || last === undefined) return gap;
      const start = at === 0 ? 0 : this.#closest(first, printed, from);
      from = at === runs.length - 1 ? printed.length : this.#closest(last, printed, start, run.length) + 1;
      const keepShown = (line: string) => run.find((shown) => this.#isSame(shown, line)) ?? line;
      const renewed = printed.slice(start, from);
      // Rows that differ only in their variable parts would all be replaced by the first.
      return [
        ...gap,
        ...renewed.map((line) => (keepShown(line).includes(ellipsis) ? keepShown(line) : line)),
      ];
    });
  }

  #lines(): string[] {
    const lines = stripVTControlCharacters(this.printed).trimEnd().split(/\r*\n/);
    // A terminal shows only what follows the last carriage return.
    return lines.map((line) => line.slice(line.lastIndexOf('\r') + 1).trimEnd());
  }

  #normalize(line: string): string {
    const masked = [...variableParts, ...this.varies].reduce(
      (text, part) => text.replace(new RegExp(part, 'g'), '*'),
      line,
    );
    return masked.trim().replace(/\s+/g, ' ');
  }

  #isSame(shown: string, line: string): boolean {
    return new RegExp(`^${patternOf(this.#normalize(shown))}$`).test(this.#normalize(line));
  }

  /** Among equally similar lines, prefers the one that keeps the run's length. */
  #closest(shown: string, printed: readonly string[], from: number, length = 1): number {
    const words = new Set(this.#normalize(shown).split(' '));
    const scores = printed.map((line, at) => {
      const others = new Set(this.#normalize(line).split(' '));
      const shared = [...others].filter((word) => words.has(word)).length;
      const similarity = this.#isSame(shown, line) ? 1 : shared / (words.size + others.size - shared);
      return at < from ? Number.NEGATIVE_INFINITY : similarity - Math.abs(at - (from + length - 1)) / 1e6;
    });
    return scores.indexOf(Math.max(...scores));
  }
}

function patternOf(line: string): string {
  return line.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replace(/ ?… ?/g, '.*');
}

function splitAtEllipses(sample: readonly string[]): string[][] {
  const runs: string[][] = [[]];
  for (const line of sample)
    if (line.trim() === ellipsis) runs.push([]);
    else if (line.trim() !== '') runs.at(-1)?.push(line);
  return runs;
}
