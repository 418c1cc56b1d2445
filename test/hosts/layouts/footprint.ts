/** Records the host state that `adopt inspect` must not change and `adopt undo` must restore. */
import type { Lab } from '../lab/lab.js';
import type { UnmanagedCluster } from './layout.js';

/** etcd creates and removes data files, so the script lists only their distinct owners and modes. */
const script = `paths="/etc /usr/local/bin /usr/bin/etcd /usr/lib/systemd/system/etcd.service"
find $paths \\( -path /etc/etcd-agent -o -path /etc/profile.d/etcd-agent.sh -o -path /etc/needrestart -o -name etcd-agent.service \\) -prune -o -printf '%p %y %u:%g %m %l\\n' -type f -exec cksum {} + 2>/dev/null | sort
find "$@" -type d -printf '%p %u:%g %m\\n' | sort
find "$@" -type f -printf '%H %u:%g %m\\n' | sort -u
systemctl show -p UnitFileState,ActiveState,FragmentPath,DropInPaths,User,NeedDaemonReload etcd
ps -ww -C etcd -o user=,cgroup:100=,args= || true`;

/** Returns lines that describe the units, configuration, modes and owners on every host, and how etcd runs. */
export async function hostConfigFootprint(lab: Lab, { dataDirs }: UnmanagedCluster): Promise<string[]> {
  const lines = await lab.onAll(async (host) =>
    (await host.must('sh', '-c', script, 'sh', ...dataDirs))
      .split('\n')
      .map((line) => `${host.name}: ${line}`),
  );
  return lines.flat();
}
