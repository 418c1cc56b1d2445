/** Explains why the agent's systemd sandbox blocks a path, and how the operator can allow access. */
import { DirectoryUnavailableError, sandboxRestrictionOn } from '@etcd-agent/platform';

export interface InaccessiblePath {
  readonly why: string;
  readonly next: string;
}

/**
 * Returns an explanation if the agent's systemd sandbox blocks access to `path`, or if its mount is unavailable.
 * `setting` is the key in the topology file that configures the path.
 */
export async function explainInaccessible(
  path: string,
  setting: string,
): Promise<InaccessiblePath | undefined> {
  try {
    return await explainSandbox(path, setting);
  } catch (error) {
    if (!(error instanceof DirectoryUnavailableError)) throw error;
    return { why: error.message, next: `on that host: ${error.remedy}` };
  }
}

async function explainSandbox(path: string, setting: string): Promise<InaccessiblePath | undefined> {
  const closed = await sandboxRestrictionOn(path);
  if (closed === undefined) return undefined;
  const directory = '/etc/systemd/system/etcd-agent.service.d';
  // Use a separate drop-in file for each systemd setting, so that the fix for one path does not overwrite the fix for
  // another.
  const file = `${directory}/${closed.setting}.conf`;
  const disabled = closed.setting === 'TemporaryFileSystem' ? '' : 'no';
  return {
    why: `the agent cannot use ${path} because ${closed.setting}= in etcd-agent.service restricts access to ${closed.mountPoint}`,
    next: `choose another ${setting}, or run on the host: mkdir -p ${directory} && printf '[Service]\\n${closed.setting}=${disabled}\\n' >${file} && systemctl daemon-reload && systemctl restart etcd-agent`,
  };
}
