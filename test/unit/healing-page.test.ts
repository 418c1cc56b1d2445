import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { loadAgentCore } from '@etcd-agent/agent';
import { expect, it } from 'vitest';

// Operators look up the rule names from events in docs/reference/healing-rules.md, so it must list exactly the
// existing rules, in evaluation order.

const text = readFileSync(resolve(import.meta.dirname, '../../docs/reference/healing-rules.md'), 'utf8');
const documented = [...text.matchAll(/^\| `(\w+)`/gm)].map((match) => match[1]);

/** Named wait reasons that have no step. */
const waitReasons = ['newDisk', 'corruptAlarm', 'readsTimeOut'];

it('docs/reference/healing-rules.md lists every healing rule in evaluation order', async () => {
  const { healRules } = await loadAgentCore();
  expect(documented.filter((rule) => !waitReasons.includes(rule!))).toEqual(Object.keys(healRules));
});

it('docs/reference/healing-rules.md also lists the reasons for which an agent waits that are not healing rules', () => {
  expect(documented).toEqual(expect.arrayContaining(waitReasons));
});
