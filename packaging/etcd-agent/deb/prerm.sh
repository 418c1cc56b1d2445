#!/bin/sh
set -e
@let-etcd-start@
if test "$1" = remove; then
    if test -d /run/systemd/system; then
        systemctl stop etcd-agent.service || :
    fi
    # This can fail, for example on a full disk. Aborting the removal would not help.
    let_etcd_start || echo 'etcd-agent: cannot update the etcd.service drop-in; etcd will not start without an agent.' >&2
    # Disable last: after a power failure before this point, the agent starts again and restores disk verification.
    systemctl -q disable etcd-agent.service 2>/dev/null || true
    echo 'Removing etcd-agent. etcd, its data, /etc/etcd and /var/lib/etcd-agent are kept.'
fi
