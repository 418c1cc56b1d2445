/** Reads docs/dev/CLAIMS.md, and checks a run's results against it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../support/programs.js';

const requiredKinds: readonly string[] = ['data', 'outage', 'access', 'main'];
const optionalKinds: readonly string[] = ['variant', 'other'];

export interface DocumentedClaim {
  /** `npm run test:all` fails unless it is proven. */
  readonly isRequired: boolean;
  readonly text: string;
  readonly file: string;
  /** Part of the title of the test that proves the claim. */
  readonly quotation: string;
}

export interface TestResult {
  readonly file: string;
  /** Includes the titles of the enclosing groups. */
  readonly title: string;
  readonly status: 'passed' | 'failed' | 'skipped';
}

export function readClaims(): DocumentedClaim[] {
  return parseClaims(readFileSync(join(repoRoot, 'docs/dev/CLAIMS.md'), 'utf8'));
}

/** @throws if a row is malformed, because a typo must not make a claim optional */
export function parseClaims(page: string): DocumentedClaim[] {
  const lines = page.slice(page.indexOf('\n## ')).split('\n');
  const rows = lines.filter((line) => line.includes('|') && !/^\|( kind \||---)/.test(line));
  return rows.map((row) => {
    const [, kind = '', text, file, quotation] = /^\| (\w+) \| (.+) \| `(.+)` \| (.+) \|$/.exec(row) ?? [];
    if (![...requiredKinds, ...optionalKinds].includes(kind))
      throw new Error(`docs/dev/CLAIMS.md has an invalid row: ${row}`);
    return { isRequired: requiredKinds.includes(kind), text: text!, file: file!, quotation: quotation! };
  });
}

/** A claim is proven if its quotation matches at least one test, and every matching test passed. */
export function isClaimProven({ file, quotation }: DocumentedClaim, results: readonly TestResult[]): boolean {
  const matching = results.filter((result) => result.file === file && result.title.includes(quotation));
  return matching.length > 0 && matching.every(({ status }) => status === 'passed');
}
