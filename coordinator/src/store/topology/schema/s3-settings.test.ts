import { expect, test } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { needsRestart, unsupportedChanges } from '../changes/change-rules.js';
import { diffTopologies } from '../changes/differences.js';
import { parseTopology } from '../read.js';
import { topologyTemplate } from '../template.js';

const valid = { endpoint: 'https://s3.example.org', bucket: 'backups', credentialsFile: '/etc/s3' };
const parse = (snapshots: unknown) =>
  parseTopology(
    `name: prod\nnodes: [{ name: a, address: 10.0.0.1 }]\nsnapshots: ${JSON.stringify(snapshots)}\n`,
    'cluster.yaml',
    () => '',
  ).topology;

function problemsOf(snapshots: unknown): string {
  try {
    parse(snapshots);
  } catch (error) {
    if (error instanceof Failure) return error.parts.where!.join('\n');
    throw error;
  }
  throw new Error('the topology was accepted');
}

test.each([
  ['secretAccessKey', 'HUNTER2'],
  ['credentialsFile', 'HUNTER2'],
  ['endpoint', 'https://key:HUNTER2@s3.example.org'],
  ['endpoint', 'https://s3.example.org/?token=HUNTER2'],
  ['proxy', 'http://user:HUNTER2@proxy.example.org:3128'],
  ['recipients', ['AGE-SECRET-KEY-1HUNTER2']],
  ['recipients', 'AGE-SECRET-KEY-1HUNTER2'],
])('a secret in %s is refused without being echoed in the error', (key, value) => {
  const problems = problemsOf({ every: '1h', s3: { ...valid, [key]: value } });
  expect(problems).toContain(`cluster.yaml:3: snapshots.s3.${key}`);
  expect(problems).not.toMatch(/HUNTER2/i);
});

test('a URL with credentials in place of the s3 section is not echoed in the error', () => {
  expect(problemsOf({ every: '1h', s3: 'https://key:HUNTER2@s3.example.org' })).not.toContain('HUNTER2');
});

test('an S3 destination requires snapshots.every and a positive snapshots.s3.keep', () => {
  expect(problemsOf({ s3: valid })).toContain('snapshots.every');
  expect(problemsOf({ every: '1h', s3: { ...valid, keep: 0 } })).toContain('snapshots.s3.keep');
});

test('apply accepts a new destination without restarting etcd', () => {
  const changes = diffTopologies(parse({ every: '1h' }), parse({ every: '1h', s3: valid }));
  expect(changes).toHaveLength(1);
  expect([...unsupportedChanges(changes, 'running'), ...changes.filter(needsRestart)]).toEqual([]);
});

test('the example in the template is valid once it is uncommented', () => {
  const text = topologyTemplate.replace(
    /^ {2}# (s3:\n(?: {2}# {3}.*\n)+)/m,
    (_, lines: string) => `  ${lines.replaceAll('  #   ', '    ')}`,
  );
  expect(parseTopology(text, 'cluster.yaml', () => '').topology.snapshots?.s3).toMatchObject({ keep: 30 });
});
