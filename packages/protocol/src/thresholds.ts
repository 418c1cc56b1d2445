/**
 * The thresholds at which `status`, the page, the webhook and the Prometheus alerts report a problem. They are staged on
 * purpose: a view that an operator opens warns first, the agents act next, and an alert fires only if that did not help.
 *
 * The delays before a report are in `conditions/table.ts`, and the disk space that work needs is in `disk-reserves.ts`.
 * All channels take the stages of a certificate's expiry from `classifyExpiry` in the `pki` package.
 */
import { timers } from './timers.js';

export const thresholds = {
  /** Shares of the quota. */
  quota: {
    /** `status` adds a note if the data takes this much, which leaves time to find the writer before NOSPACE. */
    noteRatio: 0.7,
    /**
     * etcd's maintainers recommend staying below this. The page and the commands mark a larger file, automatic
     * maintenance starts, and the webhook reports if it cannot free enough space.
     */
    nearRatio: 0.8,
    /** Above `nearRatio`, so that the alert does not fire for a file that automatic maintenance shrinks. */
    alertRatio: 0.85,
  },
  /** etcd itself warns at one second. A much larger skew disrupts certificates and leases. */
  clockSkew: {
    /** The host checks warn. */
    warnMs: 1_000,
    /** The host checks fail, and the alert fires. */
    failMs: 5_000,
  },
  certificate: {
    /** The alert is critical in this last part of the `urgent` stage. A share also suits short-lived certificates. */
    imminentRatio: 1 / 4,
  },
  /** The same in all channels. */
  backup: {
    /** Snapshots or uploads are overdue after this many intervals without a success, so one failure is tolerated. */
    graceIntervals: 2,
    archiveLagMsMax: timers.archiveLagMsMax,
  },
  latency: {
    /** The default of `healing.slowThreshold`. All channels report the agents' verdict, which uses medians. */
    slowMsDefault: 100,
    /** The alert on the 99th percentile of WAL syncs, which is higher because it catches occasional stalls. */
    walSyncAlertMs: 250,
  },
  /** Only the alerts use shares of the host's resources. `status` and the webhook report if etcd lacks its reserve. */
  host: {
    diskFreeRatioMin: 0.1,
    memoryAvailableRatioMin: 0.05,
  },
  repair: {
    /** A repair that copies a large database can take this long without being stuck. The webhook and the alert wait for it. */
    overdueMs: 30 * 60_000,
  },
} as const;
