/** Explains why the agent's systemd sandbox blocks a path, and how the operator can allow access. */
import { sandboxRestrictionOn } from '@etcd-agent/platform';

export interface InaccessiblePath {
  readonly why: string;
  readonly next: string;
}

/**
 * Explains why the sandbox blocks `path`, or returns undefined if it does not. `setting` is the topology key that
 * specifies the path.
 */
export async function explainInaccessible(
  path: string,
  setting: string,
): Promise<InaccessiblePath | undefined> {
  const closed = await sandboxRestrictionOn(path);
  if (closed === undefined) return undefined;
  const directory = '/etc/systemd/system/etcd-agent.service.d';
  // Use a separate drop-in for each systemd setting, because another path may need a different setting disabled.
  const file = `${directory}/${closed.setting}.conf`;
  return {
    why: `the agent cannot use ${path} because ${closed.setting}= in etcd-agent.service restricts access to ${closed.mountPoint}`,
    next: `choose another ${setting}, or run on the host: mkdir -p ${directory} && printf '[Service]\\n${closed.setting}=no\\n' >${file} && systemctl daemon-reload && systemctl restart etcd-agent`,
  };
}
