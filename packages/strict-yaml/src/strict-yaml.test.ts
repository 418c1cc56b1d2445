import { expect, it } from 'vitest';
import * as z from 'zod';
import { readStrictYaml } from './index.js';

const schema = z.strictObject({
  name: z.string(),
  size: z.int().optional(),
  nodes: z.array(z.strictObject({ name: z.string(), port: z.int().max(65535).optional() })).min(1),
});

it('reports every problem at once, each with its line', () => {
  const text = 'name: [5]\nnodez: []\nnodes:\n  - name: a\n    prot: 1\n  - { name: b, port: 70000 }\n';
  const reading = readStrictYaml(text, schema, 'c.yaml');
  expect(
    reading.kind === 'problems' && reading.problems.map((p) => `${p.where} ${p.path} ${p.message}`),
  ).toEqual([
    'c.yaml:1 name must be a string',
    'c.yaml:2 nodez is not a known key',
    'c.yaml:5 nodes[0].prot is not a known key',
    'c.yaml:6 nodes[1].port must be at most 65535, not 70000',
  ]);
});

it('reports a missing required key at the line of its parent', () => {
  const reading = readStrictYaml('name: x\nnodes:\n  - port: 1\n', schema, 'c.yaml');
  expect(reading).toMatchObject({
    problems: [{ where: 'c.yaml:3', path: 'nodes[0].name', message: 'is required' }],
  });
});

it('reports a syntax error, and a duplicate key with its line', () => {
  expect(readStrictYaml('name: [\n', schema, 'c.yaml')).toMatchObject({ kind: 'problems' });
  const twice = readStrictYaml('name: a\nname: b\n', schema, 'c.yaml');
  expect(twice).toMatchObject({ problems: [{ where: 'c.yaml:2', message: 'duplicate key name' }] });
});

it('the line number of a valid value can be looked up by its path, for errors found after parsing', () => {
  const reading = readStrictYaml('name: x\nnodes:\n  - name: a\n  - name: a\n', schema, 'c.yaml');
  expect(reading.kind === 'ok' && reading.locate(['nodes', 1, 'name'])).toBe('c.yaml:4');
});

it('rejects aliases and oversized files', () => {
  expect(readStrictYaml('name: &a x\nnodes: [{name: *a}]\n', schema, 'c.yaml')).toEqual({
    kind: 'problems',
    problems: [
      {
        where: 'c.yaml:2',
        path: '',
        message: 'has a YAML alias (*name), which is not supported: replace it with the value',
      },
    ],
  });
  expect(readStrictYaml(`name: ${'x'.repeat(300_000)}\n`, schema, 'c.yaml').kind).toBe('problems');
});
