import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { revokedSerials } from '@etcd-agent/pki';
import { beforeEach, expect, it } from 'vitest';
import { FakeNode, readFile, writeFile } from '../testing/fake-node.js';
import {
  checkRevocationLists,
  extendRevocationLists,
  hasRevocationLists,
  installRevocationFiles,
  readRevocations,
  revokedClientsReader,
} from './revocation-files.js';

let node: FakeNode;
let copy: string;
beforeEach(async () => {
  node = new FakeNode();
  copy = join(node.paths.certificatesDir, 'etcd.crl');
  await extendRevocationLists(node.host, { etcd: ['11'], peer: ['21'] });
});
const serialsIn = (path: string) => revokedSerials(readFileSync(path));
const revokeClient = (serial: string) => extendRevocationLists(node.host, { etcd: [serial], peer: [] });

it('a new revocation keeps the earlier ones in both lists', async () => {
  await extendRevocationLists(node.host, { etcd: ['12'], peer: ['21', '22'] });
  expect(serialsIn(node.paths.etcdCrl)).toEqual(['11', '12']);
  expect(serialsIn(node.paths.peerCrl)).toEqual(['21', '22']);
  expect(await readRevocations(node.host)).toEqual({ etcd: ['11', '12'], peer: ['21', '22'] });
  expect(await checkRevocationLists(node.host)).toEqual({ damaged: [], lost: [] });
});

it("a new revocation keeps the earlier ones if the agent's copy is damaged or etcd's file is outdated", async () => {
  const outdated = readFileSync(copy);
  writeFile(copy, 'damaged');
  await revokeClient('12');
  writeFile(node.paths.etcdCrl, outdated);
  expect((await checkRevocationLists(node.host)).damaged).toEqual([node.paths.etcdCrl]);
  await revokeClient('13');
  expect(serialsIn(node.paths.etcdCrl)).toEqual(['11', '12', '13']);
});

it('a revocation fails if either file cannot be written', async () => {
  for (const path of [copy, node.paths.etcdCrl]) {
    node.failOn(path);
    await expect(revokeClient('12')).rejects.toThrow('injected');
  }
});

it("a deleted list is restored from the agent's copy", async () => {
  rmSync(node.paths.etcdCrl);
  expect(await checkRevocationLists(node.host)).toEqual({ damaged: [node.paths.etcdCrl], lost: [] });
  await installRevocationFiles(node.host);
  expect(serialsIn(node.paths.etcdCrl)).toEqual(['11']);
});

it("a damaged copy is restored from etcd's file instead of being installed", async () => {
  writeFile(copy, 'damaged');
  expect(await checkRevocationLists(node.host)).toEqual({ damaged: [copy], lost: [] });
  await installRevocationFiles(node.host);
  expect([copy, node.paths.etcdCrl].map(serialsIn)).toEqual([['11'], ['11']]);
  expect(readFile(`${copy}.damaged`)).toBe('damaged');
});

it.each(['damaged', 'missing'])("a damaged copy is reported as lost if etcd's file is %s", async (state) => {
  writeFile(copy, 'damaged copy');
  if (state === 'missing') rmSync(node.paths.etcdCrl);
  else writeFile(node.paths.etcdCrl, 'damaged');
  await installRevocationFiles(node.host);
  expect(readFile(copy)).toBe('damaged copy');
  expect(await checkRevocationLists(node.host)).toEqual({ damaged: [], lost: [copy] });
});

it.each(['etcd.crl', 'peer.crl'])('the node has no usable lists without its copy of %s', async (name) => {
  expect(await hasRevocationLists(node.host)).toBe(true);
  rmSync(join(node.paths.certificatesDir, name));
  await installRevocationFiles(node.host);
  expect(await hasRevocationLists(node.host)).toBe(false);
  expect(await readRevocations(node.host)).toBeNull();
  expect(await checkRevocationLists(node.host)).toEqual({ damaged: [], lost: [] });
});

it.each([
  ['recent', -60_000],
  ['old', 3_600_000],
])(
  'the reader sees each change to a list with a %s timestamp, and never forgets a revocation',
  async (_, ageMs) => {
    const clock = { ...node.host.clock, now: () => new Date(Date.now() + ageMs) };
    const read = revokedClientsReader({ ...node.host, clock });
    expect([...(await read())]).toEqual(['11']);
    await revokeClient('12');
    expect([...(await read())]).toEqual(['11', '12']);
    writeFile(copy, 'damaged');
    await expect(read()).rejects.toThrow('not a revocation list');
    rmSync(copy);
    expect([...(await read())]).toEqual(['11', '12']);
  },
);
