#!/bin/sh
# Renews the due certificates of every cluster that root manages on this host. A failure does not affect the other
# clusters. With --signers, it covers only the clusters whose CA key file names a signer program.
status=0
for state in "${COORDINATOR_STATE:-/var/lib/etcd-coordinator}" /var/lib/etcd-coordinator-clusters/*; do
    test -e "$state/cluster.yaml" || continue
    if test "$1" = --signers; then
        test -O "$state/ca" && grep -qs '^{.program' "$state"/ca/*-key.pem || continue
    fi
    echo "renewing the certificates in $state"
    /usr/bin/coordinator --state "$state" certs renew --due
    code=$?
    # The unit accepts exit status 3, which must not hide another cluster's failure.
    if test "$code" -ne 0 && { test "$status" -eq 0 || test "$status" -eq 3; }; then status=$code; fi
done
exit "$status"
