/**
 * Replaces the certificates of an adopted cluster and drops its previous CAs. Every node gets its new certificates
 * before any node loses a CA, so a member can restart at any moment. Both steps are safe to repeat.
 */
import { chainToRoot } from '@etcd-agent/pki';
import type { CommandContext } from '../../../base/context.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import { readAdoptedPki, saveAdoptedPki } from '../../../store/ca/adopted.js';
import { readAuthority, saveCaBundle } from '../../../store/ca/signing-authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { installCertificatesSequentially } from '../../security/certificates/install-certificates.js';
import {
  type IssuedNodeCertificates,
  issueCertificatesForNodes,
  issueMissingCertificates,
} from '../../security/certificates/issue-node-certificates.js';
import { requireCertificatesAccepted } from '../../security/certificates/rehearse-chains.js';
import { restrictToNodes } from '../../security/certificates/renew-nodes.js';
import type { PkiHardeningPlan } from './plan/plan-hardening.js';

/**
 * Issues and tests the certificates that the nodes need, without installing them. `cluster` must have the target's
 * `pki` section. The nodes in `moved` already have new certificates.
 */
export function issueHardeningCertificates(
  { progress }: CommandContext,
  cluster: Cluster,
  { nodes, replacesCertificates }: PkiHardeningPlan,
  connections: AgentConnections,
  moved: readonly IssuedNodeCertificates[],
): Promise<readonly IssuedNodeCertificates[]> {
  const rest = nodes.filter((node) => !moved.some(({ nodeAddress }) => nodeAddress.name === node));
  const { links } = restrictToNodes(connections, rest);
  return progress.phase('Issue and test the certificates', async (report) => {
    const issued = await (replacesCertificates ? issueCertificatesForNodes : issueMissingCertificates)(
      cluster,
      links,
      report,
    );
    await requireCertificatesAccepted(cluster, issued, links, { running: true });
    return [...moved, ...issued];
  });
}

/** Removes the previous CAs from the state directory and the nodes. Members stop trusting them at their next restart. */
export async function dropPreviousCas(
  cluster: Cluster,
  { nodes, drops }: PkiHardeningPlan,
  connections: AgentConnections,
  operation: Pick<AuditedOperation, 'step'>,
): Promise<void> {
  if (drops.length === 0) return;
  const { links } = restrictToNodes(connections, nodes);
  await operation.step('stop trusting the previous CAs', async () => {
    const draft = cluster.state.draft();
    for (const name of drops) await forgetPreviousCa(draft, name);
    await draft.commit();
    await installCertificatesSequentially(
      cluster.state,
      await issueMissingCertificates(cluster, links, { note: () => {} }),
      links,
    );
  });
}

async function forgetPreviousCa(draft: StateDir, name: 'etcd' | 'peer'): Promise<void> {
  const adopted = await readAdoptedPki(draft);
  if (adopted === undefined) return;
  const { known } = await readAuthority(draft, name, new Date());
  await saveCaBundle(draft, name, chainToRoot(known).join(''));
  await saveAdoptedPki(draft, { ...adopted, previous: { ...adopted.previous, [name]: [] } });
}
