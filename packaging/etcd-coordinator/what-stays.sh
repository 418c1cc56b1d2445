# The state directory contains the CA keys, so it is never deleted, even on purge.
what_stays() {
    for state in /var/lib/etcd-coordinator /var/lib/etcd-coordinator-clusters/*; do
        test -e "$state" || continue
        echo "Kept: $state, which contains the CA keys needed to manage the cluster."
        echo "To delete it after decommissioning the cluster or exporting the state: rm -rf $state"
    done
    echo 'Any per-user state in .local/state/etcd-coordinator is kept.'
}
