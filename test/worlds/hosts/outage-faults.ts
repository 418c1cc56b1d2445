/** One fault for each cause of an outage. Each applies to one member or to all, and ends by itself. */
import { readFileSync } from 'node:fs';
import type { OutageCause } from '@etcd-agent/protocol';
import { whileFrozen } from '../../hosts/lab/cgroups.js';
import { pollUntil } from '../../hosts/lab/commands.js';
import type { LabHost } from '../../hosts/lab/host.js';
import type { Lab } from '../../hosts/lab/lab.js';
import { addAddress, removeAddress } from '../../hosts/lab/network.js';
import { blockPort, healPartitions, partitionNetwork } from '../../hosts/lab/partition.js';
import { mainPid } from '../../hosts/lab/services.js';
import { sleep } from '../../support/wait.js';
import type { LoopDisk } from '../damage/loop-disk.js';
import { killAgent, powerCut, reboot, signalEtcd } from './faults.js';

interface FaultTarget {
  readonly lab: Lab;
  readonly hosts: readonly LabHost[];
  readonly disks: readonly LoopDisk[];
  readonly forMs: number;
}

export interface OutageFault {
  /** The causes that are right. `none` means that nothing unplanned may be listed. */
  readonly causes: readonly (OutageCause | 'none')[];
  run(target: FaultTarget): Promise<unknown>;
}

function onEach(act: (host: LabHost, forMs: number) => Promise<unknown>): OutageFault['run'] {
  return ({ hosts, forMs }) => Promise.all(hosts.map((host) => act(host, forMs)));
}

/** The number of the system call `epoll_pwait`, in which an idle event loop waits. */
const epollWait = process.arch === 'arm64' ? 22 : 281;

/** Freezes the host while its agent is idle, because a busy agent takes a pause for its own delay. */
export async function pauseHost(host: LabHost, forMs: number): Promise<void> {
  const syscallFile = host.runPath(`/proc/${await mainPid(host, 'etcd-agent')}/syscall`);
  await pollUntil(`the agent on ${host.name} is idle`, 60_000, () =>
    whileFrozen(host.name, async () => {
      const syscall = readFileSync(syscallFile, 'utf8');
      const [number, _queue, _events, _eventsMax, timeout] = syscall.split(' ').map(Number);
      if (number !== epollWait || timeout === 0) return { notYet: syscall };
      return { value: await sleep(forMs) };
    }),
  );
}

async function suspend(host: LabHost, unit: string, forMs: number): Promise<void> {
  await host.sh(
    `pid=${await mainPid(host, unit)}; kill -STOP $pid; sleep ${forMs / 1_000}; kill -CONT $pid || :`,
  );
}

async function heal(forMs: number): Promise<void> {
  await sleep(forMs);
  await healPartitions();
}

export const outageFaults = {
  planned: {
    causes: ['none'],
    run: ({ lab, hosts }) =>
      lab.expect(0, 'restart', ...(hosts.length === 1 ? [hosts[0]!.name] : []), '--yes'),
  },
  'power-cut': { causes: ['reboot'], run: onEach(powerCut) },
  reboot: { causes: ['reboot'], run: onEach(reboot) },
  killed: { causes: ['exit'], run: onEach((host) => signalEtcd(host, 'KILL')) },
  stopped: {
    causes: ['stopped'],
    run: onEach((host, forMs) =>
      host.sh(`systemctl stop etcd; sleep ${forMs / 1_000}; systemctl start etcd`),
    ),
  },
  paused: { causes: ['paused'], run: onEach(pauseHost) },
  fsfreeze: {
    causes: ['disk'],
    run: ({ disks, forMs }) => Promise.all(disks.map((disk) => disk.whileFrozen(() => sleep(forMs)))),
  },
  'cut-off': {
    causes: ['cutOff', 'unreachable'],
    async run({ lab, hosts, forMs }) {
      const namesOf = (list: readonly LabHost[]) => list.map(({ name }) => name);
      await partitionNetwork(namesOf(hosts), namesOf(lab.hosts));
      await heal(forMs);
    },
  },
  'peer-port': {
    causes: ['peerTraffic'],
    async run({ hosts, forMs }) {
      for (const { address } of hosts) await blockPort(2380, address);
      await heal(forMs);
    },
  },
  hung: { causes: ['unresponsive'], run: onEach((host, forMs) => suspend(host, 'etcd', forMs)) },
  'agent-killed': { causes: ['none'], run: onEach(killAgent) },
  'agent-hung': { causes: ['none'], run: onEach((host, forMs) => suspend(host, 'etcd-agent', forMs)) },
  'address-lost': {
    causes: ['wrongAddress'],
    run: onEach(async ({ name }, forMs) => {
      await removeAddress(name);
      await sleep(forMs);
      await addAddress(name);
    }),
  },
} satisfies Record<string, OutageFault>;

export type OutageFaultName = keyof typeof outageFaults;
