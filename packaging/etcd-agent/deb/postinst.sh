#!/bin/sh
set -e
@first-steps@
@keep-tmp-access@
if test "$1" = configure; then
    systemd-sysusers etcd-agent.conf
    # This needs /proc, which may be missing during an image build. It also runs at boot.
    systemd-tmpfiles --create etcd-agent.conf || :
    keep_tmp_access
    ran=
    if test -d /run/systemd/system; then
        systemctl daemon-reload
        ran=$(systemctl is-active etcd-agent.service) || :
        # Restart the agent only if it is running. etcd is a separate service and keeps running.
        systemctl try-restart etcd-agent.service ||
            echo 'etcd-agent failed to start; etcd is not affected. Check: systemctl status etcd-agent' >&2
    fi
    # Skip the hint if the agent was running or restarting. The previous version in $2 cannot be used for this,
    # because it is also set after a removal.
    case $ran in
        active | activating) ;;
        *) first_steps ;;
    esac
fi
if test "$1" = abort-remove; then
    echo 'etcd-agent was stopped and may be disabled. To start it again: systemctl enable --now etcd-agent' >&2
fi
