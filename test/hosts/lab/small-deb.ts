/**
 * A minimal agent package that runs the checkout's program, so that tests can build any version quickly. It installs
 * the unit and the etcd user, and restarts the agent on upgrade.
 */
import { chmodSync, copyFileSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { mustRun } from './commands.js';
import type { LabHost } from './host.js';
import { checkoutDir, checkoutInHost, runDir } from './paths.js';

const control = (version: string) => `Package: etcd-agent
Version: ${version}
Architecture: amd64
Maintainer: etcd-agent <root@localhost>
Description: manages the etcd of this host
`;
/** The package's postinst script blocks while this file exists. */
export const postinstPauseFile = '/run/hold-packages';

const afterInstall = `#!/bin/sh
set -e
while [ -e ${postinstPauseFile} ]; do sleep 0.1; done
systemd-sysusers etcd-agent.conf
systemctl daemon-reload
if [ -n "$2" ]; then systemctl try-restart etcd-agent.service; fi
`;
const program = `#!/bin/sh
exec /usr/bin/node ${checkoutInHost}/agent/bin/etcd-agent.js "$@"
`;

/** Builds the package and returns its path. */
export async function buildSmallDeb(version: string): Promise<string> {
  const tree = join(runDir, 'deb', version);
  const put = (path: string, text: string, mode: number) => {
    const file = join(tree, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    chmodSync(file, mode);
  };
  put('DEBIAN/control', control(version), 0o644);
  put('DEBIAN/postinst', afterInstall, 0o755);
  put('usr/bin/etcd-agent', program, 0o755);
  const unit = await mustRun('cat', [join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service')]);
  put('lib/systemd/system/etcd-agent.service', unit, 0o644);
  const users = await mustRun('cat', [join(checkoutDir, 'packaging', 'etcd-agent', 'sysusers.conf')]);
  put('usr/lib/sysusers.d/etcd-agent.conf', users, 0o644);
  const file = join(runDir, 'deb', `etcd-agent_${version}_amd64.deb`);
  await mustRun('dpkg-deb', ['--root-owner-group', '-Znone', '--build', tree, file]);
  rmSync(tree, { recursive: true });
  return file;
}

/** Replaces the host's package sources with a local repository that contains this package. */
export async function putIntoRepository(host: LabHost, deb: string): Promise<void> {
  const text = await mustRun('dpkg-deb', ['--field', deb]);
  const sums = await mustRun('sha256sum', [deb]);
  const size = statSync(deb).size;
  const entry = `Filename: ./${basename(deb)}\nSize: ${size}\nSHA256: ${sums.split(' ')[0]}`;
  host.write('/srv/repository/Packages', `${text.trimEnd()}\n${entry}\n`);
  copyFileSync(deb, host.path(`/srv/repository/${basename(deb)}`));
  host.write('/etc/apt/sources.list', 'deb [trusted=yes] file:/srv/repository ./\n');
}
