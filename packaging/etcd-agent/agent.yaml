# etcd-agent configuration. The values below are the defaults; uncomment a line to change one. Environment variables
# (such as ETCD_AGENT_LISTEN) and flags (such as --listen) override this file.
# After a change, run: systemctl restart etcd-agent
# etcd settings belong in the topology and are applied with the coordinator.

# Listen address for coordinators and other agents. [::] means all IPv6 and IPv4 addresses.
#listen: "[::]:2400"

# Directory for the agent's identity, keys and persistent state. Only root should have access.
#stateDir: /var/lib/etcd-agent

# Directory for runtime files. It must be emptied on reboot.
#runDir: /run/etcd-agent

# auto, systemd or process. The process mode is for containers and laptops and is not allowed under the packaged unit.
#serviceManager: auto

# The etcd binary, the directory for its configuration and certificates, and the user that it runs as.
# auto selects the binary installed by the coordinator, or /usr/bin/etcd if there is none.
#etcdBinary: auto
#etcdConfigDir: /etc/etcd
#etcdUser: etcd

# A command that prints short-lived S3 credentials in AWS's credential_process format.
#s3CredentialProcess: ""

# trace, debug, info, warn or error.
#logLevel: info
