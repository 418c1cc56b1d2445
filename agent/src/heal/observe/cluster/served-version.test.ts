/** Tests which etcd versions may start on existing data, including after a reboot. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, it, onTestFinished } from 'vitest';
import type { AgentHost } from '../../../host/agent-host.js';
import { LastServedVersion } from './served-version.js';

const spec = (clusterId = 'c1') => ({ cluster: { clusterId } }) as MemberSpec;

it.each([
  ['3.4.23', '3.6.17', /3\.6\.17 is installed.*last ran etcd 3\.4\.23/],
  ['3.5.30', '3.6.17', undefined],
  ['3.5.30', '3.5.36', undefined],
  ['3.5.30', undefined, undefined],
])(
  'after etcd %s has run, even a restarted agent refuses the installed version %s only if it skips a minor version',
  async (last, installed, blocker) => {
    const directory = mkdtempSync(join(tmpdir(), 'served-version-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const host = {
      files: linuxFiles,
      paths: { servedVersion: join(directory, 'served-version') },
      installedEtcd: async () => installed,
    } as unknown as AgentHost;
    expect(await new LastServedVersion(host).blocker(spec())).toBeUndefined();
    await new LastServedVersion(host).note(last, spec());
    const found = await new LastServedVersion(host).blocker(spec());
    if (blocker === undefined) expect(found).toBeUndefined();
    else expect(found).toMatch(blocker);
    // A cluster restored from a snapshot has data written by the new version.
    expect(await new LastServedVersion(host).blocker(spec('restored'))).toBeUndefined();
  },
);
