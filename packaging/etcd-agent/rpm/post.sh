@first-steps@
@keep-tmp-access@
systemd-sysusers etcd-agent.conf
# This needs /proc, which may be missing during an image build. It also runs at boot.
systemd-tmpfiles --create etcd-agent.conf || :
keep_tmp_access
if test "$1" -eq 1; then
    first_steps
fi
