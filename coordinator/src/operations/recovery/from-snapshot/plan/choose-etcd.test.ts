import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { chooseRestoreEtcd } from './choose-etcd.js';

const binary = (text: string) => ({ program: `file of ${text}`, version: parseEtcdVersion(text)! });

it.each([
  [['3.6.17', '3.6.17'], '3.5.2', '3.6.17', false],
  [['3.6.17', '3.6.17'], '3.6.0', '3.6.17', false],
  [['3.5.30', '3.5.30'], '3.4.23', '3.4.23', true],
  [['3.5.30', '3.4.23'], '3.4.23', '3.4.23', true],
  [['3.5.30', '3.4.23'], '3.5.30', '3.4.23', false],
  [['3.4.23', '3.4.23'], '3.6.17', '3.4.23', false],
  [['3.4.23', '3.4.23'], '3.4.23', '3.4.23', false],
])(
  'with etcd %j installed and %s named in the topology, a restore uses etcd %s',
  (versions, named, expected, switches) => {
    const installed = versions.map((text, at) => ({ node: `n${at}`, ...binary(text) }));
    const { version, change } = chooseRestoreEtcd(installed, binary(named), binary('3.3.25').version);
    expect(version.text).toBe(expected);
    expect(change?.from.nodes.map(({ program }) => program)).toEqual(
      switches ? installed.map(({ program }) => program) : undefined,
    );
  },
);
