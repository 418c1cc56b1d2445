/**
 * Probes the local etcd in the background while it is hung or still joining the cluster. This saves the healing loop
 * from waiting for a full timeout on every poll. The probe wakes the loop as soon as etcd responds.
 */
import { type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';

/** How long to wait for a response if etcd did not respond to the previous request. */
const momentMs = 100;

export class BackgroundProbe {
  /** The pending probe. Resolves to true if etcd responds. */
  private open: Promise<boolean> | undefined;
  /** Why the last request failed. Undefined if it succeeded or none has been sent. */
  private why: string | undefined;
  /** Whether that failure was a timeout. */
  timedOut = false;

  constructor(
    private readonly clock: Pick<Clock, 'sleep'>,
    private readonly onResponse: () => void,
  ) {}

  /** Records why the latest request to etcd failed. Pass undefined if the request succeeded. */
  note(why: string | undefined, timedOut = false): void {
    this.why = why;
    this.timedOut = timedOut;
  }

  /**
   * Waits briefly for the background probe, and returns the failure reason if etcd is still unresponsive. Otherwise,
   * returns undefined, and the caller should query etcd normally. If the probe succeeds after the wait has ended,
   * normal queries resume on the next poll.
   */
  async unresponsiveReason(admin: EtcdAdmin): Promise<string | undefined> {
    if (this.why === undefined) return undefined;
    this.open ??= this.probe(admin);
    const moment = new AbortController();
    const late = this.clock.sleep(momentMs, moment.signal).then(
      () => false,
      () => false,
    );
    const responds = await Promise.race([this.open, late]);
    moment.abort();
    return responds ? undefined : this.why;
  }

  private async probe(admin: EtcdAdmin): Promise<boolean> {
    try {
      await admin.status();
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.kind !== 'permissionDenied') {
        this.note(error.reason, error.kind === 'deadline');
        return false;
      }
    } finally {
      this.open = undefined;
    }
    this.why = undefined;
    this.onResponse();
    return true;
  }
}
