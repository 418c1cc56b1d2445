# Until 0.4.0, PrivateTmp=no gave the agent access to the temporary directories, where the operator may keep data or snapshots.
keep_tmp_access() {
    dropins=/etc/systemd/system/etcd-agent.service.d
    grep -Eqis '^ *PrivateTmp *= *(no|false|off|0) *$' "$dropins"/*.conf || return 0
    grep -Eqs '^ *TemporaryFileSystem *=' "$dropins"/*.conf && return 0
    printf '[Service]\nTemporaryFileSystem=\n' >"$dropins/TemporaryFileSystem.conf"
    echo "etcd-agent keeps its access to the temporary directories (wrote $dropins/TemporaryFileSystem.conf)."
}
