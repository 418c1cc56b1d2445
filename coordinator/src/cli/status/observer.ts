/** Observes the cluster repeatedly for `status --watch` and `ui`, but only while there is a subscriber. */

import { Failure } from '../../base/failure.js';
import type { LiveCluster, LiveStatusDocument } from '../../cluster/live/document.js';
import { liveStatusLimits } from '../../cluster/live/limits.js';
import { LiveStatusSession } from '../../cluster/live/live-session.js';
import { diagnose } from '../../cluster/status/diagnose.js';
import { gatherStatus } from '../../cluster/status/gather.js';
import { MissingStateFailure, StateDir } from '../../store/state/state-dir.js';
import { buildLiveCluster } from './live-cluster.js';
import { statusDocument } from './status-document.js';

export interface StatusObservation {
  readonly cluster: LiveCluster;
  /** The output of `status -o json` for the same observation. */
  readonly status: ReturnType<typeof statusDocument>;
}

export interface StatusProbe {
  observe(): Promise<StatusObservation>;
  disconnect(): void;
}

type Listener = (document: LiveStatusDocument, status: StatusObservation['status'] | undefined) => void;

/** A command that replaces several state files can make one observation fail, so a failure is confirmed first. */
const retryMs = 300;

/** Throws Failure if there is no state in `stateDir`. Later errors are reported in the documents. */
export async function openStatusObserver(stateDir: string): Promise<StatusObserver> {
  await StateDir.openWithoutLock(stateDir).catch((error: unknown) => {
    if (!(error instanceof Failure) || error.parts.exit === 'usage') throw error;
  });
  const session = new LiveStatusSession(stateDir);
  return new StatusObserver({ observe: () => observeOnce(session), disconnect: () => session.disconnect() });
}

export class StatusObserver {
  private readonly listeners = new Set<Listener>();
  private last: StatusObservation | undefined;
  private error: LiveStatusDocument['error'] = null;
  private isRunning = false;

  constructor(private readonly probe: StatusProbe) {}

  /** Calls `listener` at once, after every observation and at each heartbeat. Returns a function that unsubscribes. */
  subscribe(listener: Listener): () => void {
    this.listeners.add(listener);
    listener(this.document(), this.last?.status);
    if (!this.isRunning) void this.run();
    return () => void this.listeners.delete(listener);
  }

  document(): LiveStatusDocument {
    return {
      sentAt: new Date().toISOString(),
      staleAfterMs: liveStatusLimits.staleAfterMs,
      cluster: this.last?.cluster ?? null,
      error: this.error,
    };
  }

  private async run(): Promise<void> {
    this.isRunning = true;
    const heartbeat = setInterval(() => this.publish(), liveStatusLimits.heartbeatMs);
    while (this.listeners.size > 0) {
      await this.update();
      this.publish();
      heartbeat.refresh();
      await sleep(liveStatusLimits.intervalMs);
    }
    clearInterval(heartbeat);
    this.probe.disconnect();
    this.isRunning = false;
  }

  private async update(): Promise<void> {
    try {
      this.last = await this.probe.observe().catch(async () => {
        await sleep(retryMs);
        return this.probe.observe();
      });
      this.error = null;
    } catch (error) {
      this.probe.disconnect();
      const next = error instanceof Failure ? error.parts.next : undefined;
      this.error = {
        what: error instanceof Error ? error.message : String(error),
        // `init` creates new CAs, which is the wrong step for a cluster that was observed a moment ago.
        next:
          error instanceof MissingStateFailure && this.last !== undefined
            ? error.stepsIfLost
            : (next?.split('\n') ?? []),
      };
    }
  }

  private publish(): void {
    const document = this.document();
    for (const listener of this.listeners) listener(document, this.last?.status);
  }
}

async function observeOnce(session: LiveStatusSession): Promise<StatusObservation> {
  // The oldest part of an observation determines its age.
  const observedAt = new Date().toISOString();
  const cluster = await session.openCluster();
  const diagnosis = diagnose(await gatherStatus(cluster));
  const running = diagnosis.facts.runningCommand ?? null;
  const connected = diagnosis.agents.filter((agent) => agent.connected).map(({ name }) => name);
  const [quotas, timeline] = await Promise.all([
    session.quotas(cluster, diagnosis.facts.observed?.endpoints ?? []),
    session.timeline(connected, running !== null, diagnosis.outages),
  ]);
  return {
    cluster: buildLiveCluster(diagnosis, { observedAt, runningCommand: running, quotas, timeline }),
    status: statusDocument(diagnosis),
  };
}

/** The tests' fake timers do not control `timers/promises`. */
function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
