#!/bin/sh
set -e
@what-stays@
# Print the notice on removal: dpkg does not track a removed package that has no configuration files to purge.
if test "$1" = remove; then
    if test -d /run/systemd/system; then
        systemctl stop etcd-coordinator-certs.timer 2>/dev/null || :
    fi
    what_stays
fi
