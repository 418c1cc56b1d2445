if test -d /run/systemd/system; then
    systemctl daemon-reload || :
    # This fails if the timer is masked.
    systemctl start etcd-coordinator-certs.timer 2>/dev/null || :
fi
