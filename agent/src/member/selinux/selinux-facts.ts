/** Collects the SELinux facts for `coordinator check`. */
import type { HostSecurityQuery, SelinuxFacts } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { etcdBinaryPath } from '../binary/etcd-binary.js';
import { readSelinuxLabel, selinuxMode, selinuxTypeOf } from './labels.js';

/** Node.js needs executable memory. Enterprise Linux has the first boolean, and Debian has the second. */
const booleans = [
  { name: 'deny_execmem', needed: false },
  { name: 'allow_execmem', needed: true },
];

/** Returns undefined if SELinux is disabled, or if the agent runs etcd without systemd. */
export async function selinuxFacts(
  host: AgentHost,
  { dataDir, walDir }: HostSecurityQuery,
): Promise<SelinuxFacts | undefined> {
  const { files, paths, services } = host;
  const mode = services.kind === 'systemd' ? await selinuxMode(files) : undefined;
  if (mode === undefined) return undefined;
  const labels = await Promise.all([
    readSelinuxLabel('program', await etcdBinaryPath(host)),
    readSelinuxLabel('config', paths.etcdConfigDir),
    ...[dataDir, walDir].flatMap((path) => (path === undefined ? [] : [readSelinuxLabel('data', path)])),
  ]);
  // Each file contains the active value followed by the pending value.
  const values = await Promise.all(
    booleans.map(({ name }) => readOptionalText(files, `/sys/fs/selinux/booleans/${name}`)),
  );
  const state = await services.observe();
  const context =
    state.kind === 'active' ? await files.readText(`/proc/${state.pid}/attr/current`).catch(() => '') : '';
  const domain = selinuxTypeOf(context);
  return {
    mode,
    labels,
    booleans: booleans.filter(({ needed }, at) => values[at]?.startsWith(needed ? '0' : '1')),
    hasSemanage: await files.exists('/usr/sbin/semanage'),
    ...(domain === null ? {} : { domain }),
  };
}
