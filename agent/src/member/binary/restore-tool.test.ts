import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FakeNode } from '../testing/fake-node.js';
import { findRestoreTool } from './restore-tool.js';

test.each([
  ['3.4.23', 'etcdctl'],
  ['3.6.18', 'etcdutl'],
])('a host with etcd %s and no restore tool is told where to get %s', async (version, program) => {
  const { host, root } = new FakeNode();
  const etcdBinary = join(root, 'etcd-alone');
  writeFileSync(etcdBinary, `#!/bin/sh\necho "etcd Version: ${version}"\n`, { mode: 0o755 });
  host.config = { ...host.config, etcdBinary };
  // The test machine may have its own etcdctl.
  const files = { ...host.files, exists: vi.fn(async (path: string) => path === etcdBinary) };
  await expect(findRestoreTool({ ...host, files })).rejects.toMatchObject({
    // `status` shows only the message.
    message: expect.stringContaining(`${program} is in Debian's etcd-client package`),
    hint: expect.stringContaining(
      `copy ${program} from the etcd ${version} release archive to /usr/local/bin`,
    ),
  });
});
