#!/bin/sh
set -e
# Deletes the agent's own files by name, because others may keep files in the same directory.
remove_state() (
    cd "$1"
    for name in backup-owner cluster-outages data-dir dependent-units disk-rollback dispute drain healing identity \
        'identity.previous-*' independence kept-copies lost-writes member-spec new-coordinator outages package-install pending-enrolment \
        positions process repair replaced-backups retirement scrub snapshot-directories snapshot-history snapshot-mount trial \
        undecided-snapshots uploads webhook written-files zeroed-values; do
        rm -f -- $name.json $name.json.damaged*
    done
    rm -f -- agent.lock* .agent.lock.* .*.etcd-agent-tmp boot-permit checked-snapshot.tmp etcd.log etcd.log.1 \
        coordinator.state coordinator.state.previous-* coordinator-state.json \
        events.jsonl events.jsonl.1 join-token package-manager.log reserve served-version unchecked-alarm unenrolling
    rm -rf --one-file-system -- adoption adoption-2*Z certificates etcd-rehearsal-* keys rewritten timeline
    # Snapshots may be the only remaining copy of the cluster's data.
    find .etcd-agent-work/ -name '*.snapshot.db' 2>/dev/null | grep -q . || rm -rf --one-file-system -- .etcd-agent-work
    if ! find snapshots/ -name '*.snapshot.db' 2>/dev/null | grep -q .; then
        rm -rf --one-file-system -- snapshots/.etcd-agent-* snapshots/tested.json
        rmdir snapshots/log snapshots/incoming snapshots 2>/dev/null || :
    fi
)

if test "$1" = purge; then
    for directory in /var/lib/etcd-agent /etc/etcd-agent; do
        test -d "$directory" || continue
        # Never delete etcd data.
        if find "$directory/" -name '*.wal' 2>/dev/null | grep -q .; then
            echo "Kept: $directory, which contains etcd data." >&2
            continue
        fi
        # dpkg has already deleted the configuration file.
        test "$directory" = /etc/etcd-agent || remove_state "$directory"
        if rmdir "$directory" 2>/dev/null || test -z "$(ls -A "$directory")"; then
            echo "Removed: $directory"
        else
            echo "Removed: $directory, except for backups and other programs' files: $(ls -Am "$directory")"
        fi
    done
    echo 'Kept: etcd, its data, its certificates in /etc/etcd, its unit and drop-ins in /etc/systemd/system,'
    echo 'the binaries in /usr/local/lib/etcd-agent or /usr/libexec/etcd-agent, and the etcd user.'
fi
if test -d /run/systemd/system; then
    systemctl daemon-reload || :
fi
