import { chmodSync, chownSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { linuxFiles } from '@etcd-agent/platform';
import { describe, expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { FakeNode } from '../testing/fake-node.js';
import { prepareConfigDirectory } from './config-directory.js';

const certificate = '-----BEGIN CERTIFICATE-----';

/** etcd is 990:991. `before` has the form `MODE UID:GID`. */
function setUp(before: string, content = certificate) {
  const node = new FakeNode();
  chmodSync(node.root, 0o755);
  const directory = node.paths.etcdConfigDir;
  const [mode, uid, gid] = before.split(/[ :]/);
  mkdirSync(directory);
  chownSync(directory, Number(uid), Number(gid));
  chmodSync(directory, mode!);
  writeFileSync(`${directory}/patroni.pem`, content);
  chmodSync(`${directory}/patroni.pem`, 0o644);
  const host = {
    ...node.host,
    files: linuxFiles,
    config: { etcdUser: 'etcd' },
    accounts: { lookupAccount: async () => ({ kind: 'account', uid: 990, gid: 991 }) },
  } as unknown as AgentHost;
  const access = () => {
    const now = statSync(directory);
    return `${(now.mode & 0o7777).toString(8)} ${now.uid}:${now.gid}`;
  };
  return { host, directory, access };
}

describe.runIf(process.getuid?.() === 0)('an existing configuration directory', () => {
  it.each([
    ['755 0:0', '755 0:0'],
    ['750 0:991', '750 0:991'],
    ['700 0:0', '750 0:991'],
    ['700 26:26', '750 26:991'],
    ['750 0:26', '751 0:26'],
    ['755 990:991', '1775 0:991'],
    ['750 990:26', '751 0:26'],
    ['770 0:991', '1770 0:991'],
  ])('with %s gets %s', async (before, after) => {
    const { host, access } = setUp(before);
    await prepareConfigDirectory(host);
    expect(access()).toBe(after);
    await prepareConfigDirectory(host);
    expect(access()).toBe(after);
  });

  it.each(['password', `${certificate} PRIVATE KEY`])(
    'is not opened while that would expose %j',
    async (secret) => {
      const { host, directory, access } = setUp('750 0:26', secret);
      await expect(prepareConfigDirectory(host)).rejects.toMatchObject({
        hint: expect.stringContaining(`chmod o-rwx ${directory}/patroni.pem`),
      });
      expect(access()).toBe('750 0:26');
      chmodSync(`${directory}/patroni.pem`, 0o640);
      await prepareConfigDirectory(host);
      expect(access()).toBe('751 0:26');
    },
  );
});
