import { expect, it } from 'vitest';
import type { Failure } from '../../../base/failure.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { parseTopology } from '../read.js';

function read(keys: string): unknown {
  const text = `${threeNodeTopology}etcd: { install: { from: release, ${keys} } }\n`;
  try {
    return parseTopology(text, 'cluster.yaml', () => '').topology.etcd.install;
  } catch (error) {
    return (error as Failure).parts.where!.join('\n');
  }
}

it.each(['3.6.18', 'v3.6.18', '"3.6.18"'])('the version can be written as %s', (version) => {
  expect(read(`version: ${version}`)).toEqual({ from: 'release', version: '3.6.18' });
});

it.each([
  ['version: 3.6', 'not a complete etcd version'],
  ['version: latest', 'not a complete etcd version'],
  ['version: 3.6.18/../x', 'not a complete etcd version'],
  ['mirror: "https://example.org"', 'version is required'],
  ['version: 3.6.18, mirror: "http://example.org/etcd"', 'uses plain HTTP'],
  ['version: 3.6.18, mirror: example.org', 'must be an https://'],
  ['version: 3.6.18, mirror: "https://example.org/?token=secret"', 'without credentials or a query'],
  ['version: 3.6.18, mirror: "https://ops:secret@example.org"', 'without credentials or a query'],
])('%s is rejected', (keys, message) => {
  expect(read(keys)).toContain(message);
  expect(read(keys)).not.toContain('secret');
});
