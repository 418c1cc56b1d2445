/** Selects an etcd binary of the running version for the agent, without touching the binary of the previous launcher. */

import { createReadStream, createWriteStream } from 'node:fs';
import { chmod, realpath } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import {
  chownAndSyncTree,
  fallBackTo,
  minimalEnvironment,
  sha256OfFile,
  withSymlinkSafeTarget,
} from '@etcd-agent/platform';
import { Fault, type RunningEtcd } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import {
  binaryVersionAt,
  etcdBinaryPath,
  etcdVersionsDirectory,
  packagedEtcdPath,
} from '../member/binary/etcd-binary.js';
import { selectEtcdBinary } from '../member/install/activate-binary.js';
import { findInstalledEtcd, installUnpackedEtcd } from '../member/install/install-file.js';
import { incomingDirectory, makeReadable } from '../member/install/upload-etcd.js';

type Previous = Pick<RunningEtcd, 'program' | 'launcher'>;

/** Returns the path that a unit runs. A static pod's binary is inside its image. */
export async function previousBinary(
  { files, log }: AgentHost,
  { program, launcher }: Previous,
): Promise<string | undefined> {
  if (launcher.kind === 'staticPod') return undefined;
  const candidates = isAbsolute(program)
    ? [program]
    : minimalEnvironment.PATH!.split(':').map((each) => join(each, program));
  for (const path of candidates)
    if (await files.exists(path).catch(fallBackTo(false, log, 'cannot check for the previous etcd binary')))
      return path;
  return undefined;
}

/** Returns a binary of this version, preferably the one that runs now. */
export async function findBinary(
  host: AgentHost,
  etcd: Previous,
  version: string,
): Promise<string | undefined> {
  const others = host.config.etcdBinary === 'auto' ? [await previousBinary(host, etcd)] : [];
  for (const path of [...others, await etcdBinaryPath(host)])
    if (path !== undefined && (await binaryVersionAt(host, path)) === version) return path;
  return undefined;
}

/** Makes the agent use a binary of this version. Writes only to the agent's own directory of etcd versions. */
export async function prepareBinary(host: AgentHost, etcd: Previous, version: string): Promise<void> {
  const path = await findBinary(host, etcd, version);
  if (path === undefined)
    throw new Fault(
      'refused',
      `this host has no etcd ${version} binary that the agent can run`,
      `set etcd.install in the topology to an etcd ${version} release, or let the etcd user execute the running binary`,
    );
  if (path === (await etcdBinaryPath(host))) return;
  const real = await realpath(path);
  if (real === packagedEtcdPath) return selectEtcdBinary(host, 'package');
  const { files, log } = host;
  const etcds = etcdVersionsDirectory(host);
  const sha256 = await sha256OfFile(real);
  if ((await findInstalledEtcd(files, etcds, sha256)) === undefined) {
    const copy = join(incomingDirectory(etcds), 'unpacked');
    await makeReadable(files, etcds);
    await files.removeTree(copy);
    await files.makeDirectory(copy, { mode: 0o755 });
    for (const name of ['etcd', 'etcdctl', 'etcdutl']) {
      const source = name === 'etcd' ? path : join(dirname(real), name);
      if (!(await files.exists(source))) continue;
      await copyBinary(source, join(copy, name));
    }
    await chownAndSyncTree(copy);
    await installUnpackedEtcd({ host, files, log, etcds, sha256, whenFree: undefined }, copy);
  }
  await selectEtcdBinary(host, sha256);
}

/** `copyFile` can keep the source's owner, who could then change the copy. */
async function copyBinary(source: string, copy: string): Promise<void> {
  await withSymlinkSafeTarget(source, (target) =>
    pipeline(createReadStream(target), createWriteStream(copy, { flags: 'wx', mode: 0o700 })),
  );
  await chmod(copy, 0o755);
}
