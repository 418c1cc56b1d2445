/**
 * A STAND-IN for the kubelet and the container runtime; a real kubelet would change the test machine's kernel settings.
 * It runs the command in etcd.yaml as root, in a kubepods cgroup and with its own root file system, restarts it if it
 * exits, and stops it a few seconds after the manifest is changed or removed. It has no probes and no PID namespace.
 */
import type { LabHost } from '../lab/host.js';

/** The root file system of the etcd "image". As on a real node, the host itself has no etcd program. */
export const imageRoot = '/var/lib/containerd/etcd-image';
export const fakeKubeletUnit = 'kubelet-stand-in';

const script = `#!/bin/bash
manifest=/etc/kubernetes/manifests/etcd.yaml
scope=cri-containerd-etcd
enter='mount --bind "$0" "$0"; cd "$0"
  for path in /var/lib/etcd /etc/kubernetes/pki/etcd /etc/hosts /proc; do mount --rbind $path .$path; done
  pivot_root . host; PATH=/usr/local/bin exec "$@"'
while sleep 2; do
  wanted=$(cat $manifest 2>/dev/null)
  if systemctl -q is-active $scope.scope; then
    [ "$wanted" = "$running" ] || systemctl stop $scope.scope
  elif [ -n "$wanted" ]; then
    echo "stand-in for the kubelet: starting the static pod"
    running=$wanted
    mapfile -t command < <(sed -n '/- command:/,/image:/s/^    - //p' <<<"$wanted")
    mkdir -p /var/lib/etcd ${imageRoot}/{host,proc,var/lib/etcd,etc/kubernetes/pki/etcd}
    touch ${imageRoot}/etc/hosts
    systemd-run -q --collect --scope --slice=kubepods --unit=$scope \\
      unshare --mount bash -ec "$enter" ${imageRoot} "\${command[@]}" &
  fi
done
`;

export function installFakeKubelet(host: LabHost): void {
  host.write(`/usr/local/lib/${fakeKubeletUnit}`, script);
  host.write(
    `/etc/systemd/system/${fakeKubeletUnit}.service`,
    `[Unit]
Description=Stand-in for the kubelet (not a real kubelet)

[Service]
ExecStart=/bin/bash /usr/local/lib/${fakeKubeletUnit}

[Install]
WantedBy=multi-user.target
`,
  );
}
