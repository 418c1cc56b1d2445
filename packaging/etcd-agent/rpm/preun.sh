@let-etcd-start@
if test "$1" -eq 0; then
    if test -d /run/systemd/system; then
        systemctl stop etcd-agent.service || :
    fi
    # This can fail, for example on a full disk. Aborting the removal would not help.
    let_etcd_start || echo 'etcd-agent: cannot update the etcd.service drop-in; etcd will not start without an agent.' >&2
    # Disable last: after a power failure before this point, the agent starts again and restores disk verification.
    systemctl -q disable etcd-agent.service 2>/dev/null || :
    echo 'Removing etcd-agent. etcd, its data, /etc/etcd and /var/lib/etcd-agent are kept.'
    echo 'To also delete the agent identity, keys and state: rm -rf /var/lib/etcd-agent /etc/etcd-agent'
fi
