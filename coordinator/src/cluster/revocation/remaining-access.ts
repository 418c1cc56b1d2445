/** Describes the access that a node's previous certificates keep, because they could not be revoked. */
import { coordinator } from '../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../base/advice/warning.js';
import { type AdoptedCertificates, readAdoptedCertificates } from '../../store/ca/adopted.js';
import { readLedger } from '../../store/ca/ledger/ledger.js';
import { enrolledNodes } from '../link/node-records.js';
import type { Cluster } from '../record/open-cluster.js';
import { isNodeInLedger } from './node-ledger.js';

export interface RemainingAccess {
  /** One sentence for each previous certificate that is known to work still. */
  readonly unmet: readonly string[];
  readonly warnings: readonly Warning[];
}

/** @param skipped the certificates that were not revoked because their serial number is in use */
export function remainingAccess(
  node: string,
  adopted: AdoptedCertificates,
  skipped: readonly { readonly serial: string }[],
): RemainingAccess {
  const rotate = `${coordinator()} certs rotate-ca --stolen`;
  const shared = skipped
    .filter(({ serial }) => !adopted.serials.includes(serial))
    .map(
      ({ serial }) =>
        `certificate ${serial} of ${node} stays valid, because another certificate has the same serial number; to invalidate it: ${rotate}`,
    );
  if (adopted.serials.length === 0) return { unmet: shared, warnings: [] };
  const text = `the certificates that ${node} had before its adoption stay valid while etcd trusts their CA; to invalidate them, remove any pki.adopted settings, then: ${rotate}`;
  return adopted.areTrusted
    ? { unmet: [...shared, text], warnings: [] }
    : { unmet: shared, warnings: [warning('unknown', text)] };
}

/** Describes the certificates of removed nodes that could not be revoked. */
export async function remainingAccessOfRemoved(
  cluster: Cluster,
  nodes: readonly string[],
): Promise<RemainingAccess> {
  const ledger = await readLedger(cluster.state);
  const unmet: string[] = [];
  const warnings: Warning[] = [];
  for (const node of (await enrolledNodes(cluster.state, nodes)).keys()) {
    const valid = ledger.certificates.filter(
      (entry) => entry.node === node && !ledger.revoked[entry.list].includes(entry.serial),
    );
    const access = remainingAccess(node, await readAdoptedCertificates(cluster, node), valid);
    unmet.push(...access.unmet);
    warnings.push(...access.warnings);
    if (!isNodeInLedger(ledger, node))
      unmet.push(
        `some certificates issued to ${node} are not recorded in the state directory, so the host keeps access to etcd; erase its keys, or run: ${coordinator()} certs rotate-ca`,
      );
  }
  return { unmet, warnings };
}
