/** Selects the etcd binary for the next start. etcd must be stopped. */
import { join } from 'node:path';
import { switchLink } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { currentEtcd, etcdVersionsDirectory, packagedEtcd, versionAt } from '../binary/etcd-program.js';
import { installConf } from '../config/etcd-files.js';
import { etcdUnit } from '../service/etcd-unit.js';
import { findInstalled } from './install-file.js';

/**
 * Identifies an etcd binary. The value is either the SHA-256 checksum of the file it was installed from, or `package`
 * for the distribution's package.
 */
export type EtcdChoice = string;

/** Returns the binary's path and version. Throws a Fault if the binary is not installed. */
export async function resolveEtcdChoice(
  host: AgentHost,
  program: EtcdChoice,
): Promise<{ readonly path: string; readonly version: string }> {
  if (host.config.etcdBinary !== 'auto')
    throw new Fault(
      'refused',
      `agent.yaml sets etcdBinary to ${host.config.etcdBinary}, so no other etcd binary can be used`,
    );
  const directory = etcdVersionsDirectory(host);
  const found = program === 'package' ? undefined : await findInstalled(host.files, directory, program);
  const path = found === undefined ? packagedEtcd : join(directory, found.name, 'etcd');
  const version = program === 'package' ? await versionAt(host, packagedEtcd) : found?.version;
  if (version === undefined) throw new Fault('refused', 'the requested etcd is not installed on this host');
  return { path, version };
}

/**
 * Activates the etcd binary given by `program`, and updates etcd.conf and the systemd unit to match. Pass undefined to
 * update only those two files, for example after the package manager has replaced the binary. If a power failure
 * interrupts the switch, the agent later rewrites etcd.conf to match the active binary.
 */
export async function useEtcd(
  host: AgentHost,
  spec: MemberSpec,
  program: EtcdChoice | undefined,
): Promise<void> {
  if (program !== undefined) await selectEtcd(host, program);
  await installConf(host, spec, 'existing');
  await host.services.install(await etcdUnit(host, spec));
}

/** Switches only the binary. The caller must update etcd.conf and the systemd unit to match. */
export async function selectEtcd(host: AgentHost, program: EtcdChoice): Promise<void> {
  if (program === 'package') await host.files.remove(currentEtcd(host));
  else
    await switchLink(
      currentEtcd(host),
      (await findInstalled(host.files, etcdVersionsDirectory(host), program))!.name,
    );
}
