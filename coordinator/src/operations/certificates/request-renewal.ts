/** Renews certificates under the state lock. */
import { isDue, readCertificate } from '@etcd-agent/pki';
import type { CommandContext } from '../../base/context.js';
import { nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { StateDir } from '../../store/state/state-dir.js';
import { type Renewed, renewCertificates } from './renew.js';

export interface RenewalRequest {
  readonly nodes: readonly string[];
  /** Only those past two thirds of their life. */
  readonly due: boolean;
}

export async function requestRenewal(
  context: CommandContext,
  { nodes, due }: RenewalRequest,
): Promise<Renewed> {
  const cluster = await openCluster(context.stateDir);
  for (const node of nodes) nodeAddressOf(cluster, node, 'certs renew');
  const renew = () => renewCertificates(context, { all: !due, nodes });
  return cluster.state.whileLocked('coordinator certs renew', renew);
}

/** Checks only the operator's certificate, which is as old as those on the nodes. */
export async function isRenewalDue({ stateDir }: CommandContext): Promise<boolean> {
  const operator = await (await StateDir.open(stateDir)).text('admin', 'etcd-client.pem');
  return operator !== undefined && isDue(readCertificate(operator), new Date());
}
