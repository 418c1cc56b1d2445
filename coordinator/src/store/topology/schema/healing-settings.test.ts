/** Tests the conversion of the topology's healing section to the agent policy. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { healingPolicySchema } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { topologyTemplate } from '../template.js';
import { healingPolicy, healingSchema } from './healing-settings.js';
import { topologyJsonSchema } from './schema.js';

it("an omitted healing section yields the agent's default policy", () => {
  expect(healingPolicy(healingSchema.parse(undefined))).toEqual(healingPolicySchema.parse({}));
});

it('healing durations are converted to milliseconds', () => {
  const settings = healingSchema.parse({
    mode: 'watch',
    evidence: '1500ms',
    orphan: '2h',
    quarantine: '30d',
  });
  expect(healingPolicy(settings)).toMatchObject({
    mode: 'watch',
    evidenceMs: 1_500,
    orphanMs: 7_200_000,
    quarantineMs: 30 * 86_400_000,
  });
});

it('the template lists every healing key with its default', () => {
  const { healing } = parse(topologyTemplate) as { healing: Record<string, unknown> };
  const defaults = healingSchema.parse(undefined);
  expect(Object.keys(healing)).toEqual(Object.keys(defaults));
  expect(healingSchema.parse(healing)).toEqual(defaults);
});

/** These keys have no default, so that the specs have them only if an operator sets them. */
const optional = { slowThreshold: '200ms', moveSlowLeader: false };

it('the JSON schema describes every healing key, and has its default', () => {
  const schema = topologyJsonSchema() as {
    properties: { healing: { properties: Record<string, { description?: string; default?: unknown }> } };
  };
  const { properties } = schema.properties.healing;
  expect(Object.keys(properties).sort()).toEqual(Object.keys(healingSchema.parse(optional)).sort());
  for (const [key, { description, default: value }] of Object.entries(properties)) {
    expect(description).toMatch(/\.$/);
    expect(value === undefined).toBe(key in optional);
  }
});

it("the healing section has as many keys as the agent's policy", () => {
  expect(Object.keys(healingSchema.parse(optional))).toHaveLength(
    Object.keys(healingPolicySchema.shape).length,
  );
});

it('the defaults in docs/concepts/healing.md match the schema', () => {
  const text = readFileSync(resolve(import.meta.dirname, '../../../../../docs/concepts/healing.md'), 'utf8');
  const units = { s: 's', min: 'm' } as const;
  const table = text.slice(
    text.indexOf('## What the agent does unasked'),
    text.indexOf('The names in parentheses'),
  );
  const documented = [...table.matchAll(/(\d+) (s|min)[a-z ]* \(`(\w+)`\)/g)].map(([, amount, unit, key]) => [
    key,
    `${amount}${units[unit as keyof typeof units]}`,
  ]);
  expect(documented.length).toBeGreaterThan(4);
  const defaults = healingSchema.parse(undefined) as Record<string, unknown>;
  expect(documented).toEqual(documented.map(([key]) => [key, defaults[key!]]));
});
