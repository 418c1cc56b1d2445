/** Verifies that docs/guides/troubleshooting.md documents exactly the checks that `coordinator check` runs. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, it } from 'vitest';
import { preflightCheckNames } from './findings.js';

it('docs/guides/troubleshooting.md lists every preflight check, and none that does not exist', () => {
  const text = readFileSync(
    resolve(import.meta.dirname, '../../../../docs/guides/troubleshooting.md'),
    'utf8',
  );
  const table = text.slice(text.indexOf('## Findings'), text.indexOf('## Reporting'));
  const rows = table.split('\n').filter((line) => line.startsWith('| `'));
  const names = rows.flatMap((row) =>
    [...row.split('|')[1]!.matchAll(/`([a-z-]+)`/g)].map(([, name]) => name),
  );
  expect(names.sort()).toEqual([...preflightCheckNames].sort());
});
