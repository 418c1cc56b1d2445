/** Distinguishes the agent's own stops of etcd from an operator's, which look the same to the service manager. */
import {
  type ServiceExit,
  type ServiceManager,
  type ServiceState,
  serviceExitsMax,
  systemClock,
} from '@etcd-agent/platform';

/** Returns a service manager that reports `isPlanned` from a call to `stop` until etcd is started again. */
export function withPlannedStops(services: ServiceManager): ServiceManager {
  let phase: 'none' | 'stopping' | 'stopped' = 'none';
  let ownStops: readonly ServiceExit[] = [];

  function noteStop(): void {
    const stop = { atMs: systemClock.now().getTime(), kind: 'agentStop', status: '' } as const;
    ownStops = [...ownStops, stop].slice(-serviceExitsMax);
  }
  async function marked(observe: () => Promise<ServiceState>): Promise<ServiceState> {
    const before = phase;
    const state = await observe();
    // `start` returns before the state changes, so only an observation ends the planned stop.
    const runs = state.kind === 'active' || state.kind === 'activating';
    if (runs && before === 'stopped' && phase === 'stopped') phase = 'none';
    const isPlanned = before !== 'none' || phase !== 'none';
    return state.kind === 'inactive' && isPlanned ? { ...state, isPlanned } : state;
  }
  return {
    // The spread keeps the systemd manager's additional functions, but does not copy the methods of a class.
    ...services,
    describe: () => services.describe(),
    install: (unit) => services.install(unit),
    start: () => services.start(),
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
      phase = 'stopping';
      await services.stop(deadlineMs).finally(() => {
        phase = 'stopped';
      });
    },
  };
}
