/** The Machine port of one simulated host: boot ID, addresses, file systems and I/O pressure. */

import type { AgentHost } from './agent-core.js';
import type { SimDisk } from './sim-disk.js';
import type { SimProcess } from './sim-process.js';

export interface MachineState {
  bootId: string;
  readonly addresses: string[];
  /** The percentage of the last ten seconds in which a task waited for I/O. */
  ioPressure: number;
}

export function simMachine(state: MachineState, disk: SimDisk, process: SimProcess): AgentHost['machine'] {
  return {
    bootId: () => process.createPromise(({ resolve }) => resolve(state.bootId)),
    addresses: () => [...state.addresses],
    resolve: () =>
      process.createPromise(({ resolve }) => resolve({ addresses: [], error: 'the simulation has no DNS' })),
    fileSystemOf: (path) =>
      process.createPromise(({ resolve }) => {
        const { id, mountPoint } = disk.deviceOf(path);
        resolve({ id, mountPoint });
      }),
    pressure: (resource) =>
      process.createPromise(({ resolve }) =>
        resolve({ kind: 'known', someAvg10: resource === 'io' ? state.ioPressure : 0 }),
      ),
    facts: async () => ({
      hostname: 'simulated',
      os: { platform: 'linux', distro: 'Linux', release: '', kernel: '', arch: 'x64' },
      cpus: 2,
      memoryBytes: 8 * 1024 ** 3,
      bootId: state.bootId,
    }),
    processActivity: async () => undefined,
    ownCpuWaitMs: () => 0,
    cpuWaitMs: async () => undefined,
  };
}
