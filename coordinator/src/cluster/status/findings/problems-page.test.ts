import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { catalogIds } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { coordinatorProblemIds } from './problem-ids.js';

test('docs/reference/problems.md lists every problem ID once with a meaning and a guide, and no other ID', () => {
  const text = readFileSync(
    resolve(import.meta.dirname, '../../../../../docs/reference/problems.md'),
    'utf8',
  );
  const rows = text.slice(text.indexOf('## IDs')).matchAll(/^\| \[`(\w+)`\]\(.+\) \| .+ \|$/gm);
  expect([...rows].map(([, id]) => id).sort()).toEqual([...catalogIds, ...coordinatorProblemIds].sort());
});
