/** Distinguishes the agent's own stops of etcd from an operator's, which look the same to the service manager. */
import {
  FileError,
  type Files,
  ignoreErrors,
  type ServiceExit,
  type ServiceManager,
  type ServiceState,
  serviceExitsMax,
  systemClock,
} from '@etcd-agent/platform';

/**
 * Returns a service manager that reports `plannedAt` from a call to `stop` or `start` until etcd runs. `markFile`
 * carries that time across a restart of the agent.
 */
export async function withPlannedStops(
  services: ServiceManager,
  files: Files,
  markFile: string,
): Promise<ServiceManager> {
  let planned = await readMark(files, markFile);
  let isStopping = false;
  let ownStops: readonly ServiceExit[] = [];
  let markChange: Promise<unknown> = Promise.resolve();

  function noteStop(): void {
    const stop = { atMs: systemClock.now().getTime(), kind: 'agentStop', status: '' } as const;
    ownStops = [...ownStops, stop].slice(-serviceExitsMax);
  }
  /** Changes reach the file in order. A full run directory must not prevent a stop. */
  async function setPlanned(at: Date | undefined): Promise<void> {
    planned = at;
    const change = () =>
      at === undefined
        ? files.remove(markFile)
        : files.writeAtomic(markFile, `${at.toISOString()}\n`, { mode: 0o644, volatile: true });
    markChange = markChange.then(change, change).catch(ignoreErrors(FileError));
    await markChange;
  }
  async function marked(observe: () => Promise<ServiceState>): Promise<ServiceState> {
    const before = planned;
    const wasStopped = before !== undefined && !isStopping;
    const state = await observe();
    // `start` returns before the state changes, so only an observation ends the planned stop.
    const runs = state.kind === 'active' || state.kind === 'activating';
    if (runs && wasStopped && planned === before) await setPlanned(undefined);
    const plannedAt = planned ?? before;
    return state.kind === 'inactive' && plannedAt !== undefined ? { ...state, plannedAt } : state;
  }
  return {
    // The spread keeps the systemd manager's additional functions, but does not copy the methods of a class.
    ...services,
    describe: () => services.describe(),
    install: (unit) => services.install(unit),
    async start() {
      // A start first resets a failed unit, which then looks manually stopped if the start is interrupted or lost.
      if (planned === undefined) await setPlanned(systemClock.now());
      await services.start();
    },
    restart() {
      noteStop();
      return services.restart();
    },
    exits: async () => [...ownStops, ...((await services.exits?.()) ?? [])].sort((a, b) => a.atMs - b.atMs),
    enable: () => services.enable(),
    disable: () => services.disable(),
    logTail: (bytesMax) => services.logTail(bytesMax),
    onChange: (listener) => services.onChange(listener),
    close: () => services.close(),
    observe: () => marked(() => services.observe()),
    observeCached: () => marked(() => services.observeCached()),
    async stop(deadlineMs) {
      noteStop();
      isStopping = true;
      try {
        await setPlanned(systemClock.now());
        await services.stop(deadlineMs);
      } finally {
        isStopping = false;
      }
    },
  };
}

/** A damaged mark still proves a planned stop. */
async function readMark(files: Files, markFile: string): Promise<Date | undefined> {
  const text = await files.readText(markFile).catch(ignoreErrors(FileError));
  if (text === undefined) return undefined;
  const atMs = Date.parse(text.trim());
  return Number.isNaN(atMs) ? systemClock.now() : new Date(atMs);
}
