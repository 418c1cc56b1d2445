# The state directory contains the CA keys, so it is never deleted, even on purge.
what_stays() {
    state=/var/lib/etcd-coordinator
    if test -e "$state"; then
        echo "Kept: $state, which contains the CA keys needed to manage the cluster."
        echo "To delete it after decommissioning the cluster or exporting the state: rm -rf $state"
    fi
    echo 'Any per-user state in .local/state/etcd-coordinator is kept.'
}
