/** Selects the etcd binary for the next start. etcd must be stopped. */
import { join } from 'node:path';
import { replaceSymlink } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import {
  binaryVersionAt,
  currentEtcdLink,
  etcdVersionsDirectory,
  packagedEtcdPath,
} from '../binary/etcd-binary.js';
import { installConf } from '../config/etcd-files.js';
import { etcdUnit } from '../service/etcd-unit.js';
import { findInstalledEtcd } from './install-file.js';

/**
 * Identifies an etcd binary. The value is either the SHA-256 checksum of the file it was installed from, or `package`
 * for the distribution's package.
 */
export type BinarySelector = string;

/** Returns the binary's path and version. Throws a Fault if the binary is not installed. */
export async function resolveBinarySelector(
  host: AgentHost,
  binary: BinarySelector,
): Promise<{ readonly path: string; readonly version: string }> {
  if (host.config.etcdBinary !== 'auto')
    throw new Fault(
      'refused',
      `agent.yaml sets etcdBinary to ${host.config.etcdBinary}, so no other etcd binary can be used`,
    );
  const directory = etcdVersionsDirectory(host);
  const found = binary === 'package' ? undefined : await findInstalledEtcd(host.files, directory, binary);
  const path = found === undefined ? packagedEtcdPath : join(directory, found.name, 'etcd');
  const version = binary === 'package' ? await binaryVersionAt(host, packagedEtcdPath) : found?.version;
  if (version === undefined) throw new Fault('refused', 'the requested etcd is not installed on this host');
  return { path, version };
}

/**
 * Activates the etcd binary given by `binary`, and updates etcd.conf and the systemd unit to match. Pass undefined to
 * update only those two files, for example after the package manager has replaced the binary. If a power failure
 * interrupts the switch, the agent later rewrites etcd.conf to match the active binary.
 */
export async function activateEtcdBinary(
  host: AgentHost,
  spec: MemberSpec,
  binary: BinarySelector | undefined,
): Promise<void> {
  if (binary !== undefined) await selectEtcdBinary(host, binary);
  await installConf(host, spec, 'existing');
  await host.services.install(await etcdUnit(host, spec));
}

/** Switches only the binary. The caller must update etcd.conf and the systemd unit to match. */
export async function selectEtcdBinary(host: AgentHost, binary: BinarySelector): Promise<void> {
  if (binary === 'package') await host.files.remove(currentEtcdLink(host));
  else
    await replaceSymlink(
      currentEtcdLink(host),
      (await findInstalledEtcd(host.files, etcdVersionsDirectory(host), binary))!.name,
    );
}
