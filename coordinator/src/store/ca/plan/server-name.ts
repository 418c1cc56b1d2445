/**
 * The name in every agent's certificate that Prometheus verifies instead of the address, so that scrapes survive an
 * address change. It is never resolved. Each cluster has its own agent CA, so it need not include the cluster's name.
 */
export const agentServerName = 'etcd-agent.invalid';
