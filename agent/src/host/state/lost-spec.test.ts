import { expect, it } from 'vitest';
import { FakeNode, readFile, writeFile } from '../../member/testing/fake-node.js';
import { quarantineDamagedSpec } from './lost-spec.js';

it('a spec that is not JSON is moved aside', async () => {
  const { host, paths } = new FakeNode();
  writeFile(paths.spec, '{');
  await quarantineDamagedSpec(host);
  expect(readFile(paths.spec)).toBeUndefined();
  expect(readFile(`${paths.spec}.damaged-${host.clock.now().getTime()}`)).toBe('{');
});

it('a spec that a newer agent may have written stays in place', async () => {
  const { host, paths } = new FakeNode();
  writeFile(paths.spec, '{}');
  await expect(quarantineDamagedSpec(host)).rejects.toThrow('schema');
  expect(readFile(paths.spec)).toBe('{}');
});
