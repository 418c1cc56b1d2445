# shellcheck shell=sh
# Lets login shells find the etcdctl and etcdutl of an etcd that etcd-agent installed from an archive. The directory
# comes last, so other installations keep precedence. `etcd-agent status` prints the endpoints and TLS files.
if test -d /usr/libexec/etcd-agent/etcd; then
    etcd_agent_tools=/usr/libexec/etcd-agent/etcd/current
else
    etcd_agent_tools=/usr/local/lib/etcd-agent/etcd/current
fi
case :$PATH: in
    *:"$etcd_agent_tools":*) ;;
    *) PATH=$PATH:$etcd_agent_tools ;;
esac
unset etcd_agent_tools
