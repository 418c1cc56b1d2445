import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { binaryToJoinWith } from './join-version.js';

const parse = (text: string) => parseEtcdVersion(text)!;
const binaries = ['3.6.17', '3.7.0', '3.7.4'].map((text) => ({ version: parse(text), name: text }));

it.each([
  ['3.6.17', ['3.7.4', '3.7.4'], '3.7.4'],
  ['3.6.17', ['3.7.4', '3.6.17'], undefined],
  ['3.7.4', ['3.6.17', '3.6.17'], undefined],
  ['3.7.0', ['3.7.4', '3.7.4'], undefined],
  ['3.6.17', ['3.7.5', '3.7.5'], undefined],
  ['3.6.17', [], undefined],
])(
  'a node with etcd %s that joins voters running %j first switches to this etcd version, if any: %s',
  (installed, voters, expected) => {
    expect(binaryToJoinWith(parse(installed), voters.map(parse), binaries)?.version.text).toBe(expected);
  },
);

it('a node joins with the second upload of a version instead of the build that it replaced', () => {
  const version = parse('3.7.4');
  const replacement = { version, name: '3.7.4-0123456789ab' };
  expect(binaryToJoinWith(parse('3.6.17'), [version], [...binaries, replacement])).toBe(replacement);
});
