# Runs after the previous version's files are removed, so the restarted agent loads only its own.
if test -d /run/systemd/system; then
    systemctl daemon-reload
    # Restart the agent only if it is running. etcd is a separate service and keeps running.
    systemctl try-restart etcd-agent.service || :
fi
