/** Checks docs/alerts.md against the exported rules. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { prometheusRuleFile } from '../../operations/maintenance/monitoring/plan/rules.js';
import { commandLinePattern, commandUsageError } from '../../testing/named-commands.js';

const page = readFileSync(new URL('../../../../docs/alerts.md', import.meta.url), 'utf8');
const sections = new Map(
  [...page.matchAll(/^### (\w+)\n(?:(?!#).*\n)*/gm)].map(([text, heading]) => [heading!.toLowerCase(), text]),
);
const { rules } = prometheusRuleFile('prod').groups[0]!;

it('the alerts page has exactly one section for each alerting rule', () => {
  expect([...sections.keys()].sort()).toEqual(rules.map(({ alert }) => alert.toLowerCase()).sort());
});

it.each(rules)('$alert links to a section with its severity, its delay and valid commands', (rule) => {
  const [file, anchor] = rule.annotations.runbook_url.split('#');
  expect(file).toMatch(/\/alerts\.md$/);
  const section = sections.get(anchor!)!;
  expect(section.toLowerCase()).toContain(`${rule.labels.severity} after \`${rule.for}\``);
  const commands = (section.match(/^ {4}.*$/gm) ?? []).flatMap(
    (line) => line.match(commandLinePattern) ?? [],
  );
  expect(commands).not.toEqual([]);
  expect(commands.flatMap((line) => commandUsageError(line) ?? [])).toEqual([]);
  const first = /^ {4}(.*?)(?: +#.*)?$/m.exec(section)![1]!;
  expect(rule.annotations.description).toContain(`run: ${first.replace('NODE', '{{ $labels.node }}')}\n`);
});
