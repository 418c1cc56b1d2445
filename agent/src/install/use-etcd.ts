/** Which of the etcds on this host the next start takes, while none runs. */
import { join } from 'node:path';
import { switchLink } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { installConf } from '../member/etcd-files.js';
import { currentEtcd, etcdsDirectory, packagedEtcd, versionAt } from '../member/etcd-program.js';
import { etcdUnit } from '../member/etcd-unit.js';
import { findInstalled } from './install-file.js';

/** The SHA-256 of a file that was installed, or the distribution's. */
export type EtcdChoice = string;

/** Where it is, and its version. Throws a Fault where it is not here. */
export async function findChoice(
  host: AgentHost,
  program: EtcdChoice,
): Promise<{ readonly path: string; readonly version: string }> {
  if (host.config.etcdBinary !== 'auto')
    throw new Fault('refused', `agent.yaml names ${host.config.etcdBinary}, so no other etcd is started`);
  const directory = etcdsDirectory(host);
  const found = program === 'package' ? undefined : await findInstalled(host.files, directory, program);
  const path = found === undefined ? packagedEtcd : join(directory, found.name, 'etcd');
  const version = program === 'package' ? await versionAt(packagedEtcd) : found?.version;
  if (version === undefined) throw new Fault('refused', 'this etcd is not on this host');
  return { path, version };
}

/**
 * Writes etcd.conf and the unit for the etcd that starts next: `program`, or the one in use, which the package manager may have exchanged a
 * moment ago. A power cut in here leaves one of the two, and the agent writes its etcd.conf.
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

/** Switches the binary only. The caller writes etcd.conf and the unit for it. */
export async function selectEtcd(host: AgentHost, program: EtcdChoice): Promise<void> {
  if (program === 'package') await host.files.remove(currentEtcd(host));
  else
    await switchLink(
      currentEtcd(host),
      (await findInstalled(host.files, etcdsDirectory(host), program))!.name,
    );
}
