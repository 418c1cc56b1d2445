/** Finds out whether kube-controller-manager runs. It watches the Lease for its duration, which depends on no host's clock. */
import { kubernetes } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import type { PhaseReporter } from '../../base/progress.js';

const leasePollMs = 500;

/** Remembers an idle Lease, so that the check after a prompt does not wait again. */
export class ControllerLeaseWatch {
  private readonly idleRevisions = new Set<string>();

  async isRenewed(
    reader: Pick<kubernetes.LiveKeyReader, 'read'>,
    root: string,
    { note }: PhaseReporter,
  ): Promise<boolean> {
    const read = () => kubernetes.readControllerLease(reader, root);
    const first = await read();
    if (first === undefined || this.idleRevisions.has(first.modRevision)) return false;
    note(`watching its Lease for ${first.durationMs / 1_000} s`);
    for (let waitedMs = 0; waitedMs < first.durationMs; waitedMs += leasePollMs) {
      await systemClock.sleep(leasePollMs);
      const next = await read();
      if (next === undefined) return false;
      if (next.modRevision !== first.modRevision) return true;
    }
    this.idleRevisions.add(first.modRevision);
    return false;
  }
}
