# etcd's drop-in requires the agent to verify the disk after every boot. Remove that condition
# and let systemd retry, so that etcd can start without an agent. Keep the guard against starting on an empty data
# directory. A reinstalled agent restores the condition when it starts.
let_etcd_start() {
    umask 022
    dropin=/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf
    test -f "$dropin" || return 0
    # An older agent may have written the drop-in with a condition instead of the BEGIN and END lines.
    clearance=$(sed -n -e 's|^# BEGIN disk verification: ||p' -e '\|^ConditionPathExists=/|{s|%%|%|g;s|^[^=]*=||p;}' "$dropin")
    test -n "$clearance" || return 0
    # If etcd is stopped and the disk is unverified, its data may be stale. Leave the decision to the operator.
    target=$dropin
    if ! test -e "$clearance" && ! systemctl -q is-active etcd.service; then
        target=$dropin.without-agent
    fi
    note='# Disk verification is disabled because the etcd-agent package was removed.'
    {
        sed -n 1p "$dropin" && echo "$note" &&
            sed -e 1d -e '/^# BEGIN disk verification/,/^# END disk verification/d' -e 's/^#without-agent: //' \
                -e '\|^# The agent makes this|d' -e '\|^ConditionPathExists=/|d' \
                -e '\|^# The agent creates this file|d' -e '\|^# Check that the write-ahead log|d' \
                -e '\|^# And the log must be|d' -e '\|^ExecCondition=.*read -r boot|d' "$dropin"
    } >"$dropin.new" && sync "$dropin.new" && mv "$dropin.new" "$target" && sync "${target%/*}" || return 1
    if test "$target" = "$dropin"; then
        echo "etcd starts without an agent from now on (changed $dropin)."
        return 0
    fi
    echo 'etcd will stay stopped because the agent has not verified its disk. If the disk is stale, starting etcd'
    echo 'could lose acknowledged writes. To start it anyway:'
    echo "  mv $target $dropin && systemctl daemon-reload && systemctl restart etcd"
}
