/** Injects each fault of a random round on a booted host. */

import type { LabHost } from '../../hosts/lab/host.js';
import { healPartitions, partitionNetwork } from '../../hosts/lab/partition.js';
import { waitForRepairStage } from '../../hosts/lab/repair.js';
import { sleep } from '../../support/wait.js';
import {
  copyDisk,
  corruptWal,
  isolateHost,
  killAgent,
  powerCut,
  reboot,
  reinstallHost,
  rollBackDisk,
  signalEtcd,
  wipeDataDir,
} from './faults.js';
import type { HostsWorld } from './hosts-world.js';
import { type FaultRound, type RoundFaultKind, replacesMember } from './rounds.js';

/** Longer than an election, and long enough for an agent to report an unresponsive host. */
const cutMs = 6_000;
const offMs = 1_000;
const repairMsMax = 60_000;
const midRepair = ['removing', 'quarantining', 'adding', 'added', 'joining', 'promoting'];

type Injectors = { readonly [K in RoundFaultKind]: (host: LabHost, world: HostsWorld) => Promise<void> };

const injectors: Injectors = {
  'etcd is killed': (host) => signalEtcd(host, 'KILL'),
  'etcd receives SIGTERM': (host) => signalEtcd(host, 'TERM'),
  'etcd is stopped with systemctl': async (host) => {
    await host.must('systemctl', 'stop', 'etcd');
  },
  'etcd is killed with systemctl': async (host) => {
    await host.must('systemctl', 'kill', '--signal=KILL', 'etcd');
  },
  '/etc/etcd is deleted': async (host) => {
    await host.must('rm', '-rf', '/etc/etcd');
    await signalEtcd(host, 'KILL');
  },
  'the agent is killed': (host) => killAgent(host, offMs),
  'the agent is restarted': async (host) => {
    await host.must('systemctl', 'restart', 'etcd-agent');
  },
  'the host loses power': (host) => powerCut(host, offMs),
  'the host is rebooted': (host) => reboot(host),
  'the host is partitioned': async (host, world) => {
    await isolateHost(host, world);
    await sleep(cutMs);
    await healPartitions();
  },
  'outbound packets to peers are dropped': async (host, { hosts }) => {
    const others = hosts.filter((each) => each !== host).map(({ name }) => name);
    await partitionNetwork([host.name], others, { oneWay: true });
    await sleep(cutMs);
    await healPartitions();
  },
  'the data is wiped': (host) => wipeDataDir(host, 'killed'),
  'the WAL is corrupted': (host) => corruptWal(host),
  'the host loses power during a repair': async (host) => {
    await wipeDataDir(host, 'killed');
    await waitForRepairStage(host, midRepair, repairMsMax);
    await powerCut(host, offMs);
  },
  'the disk is rolled back': async (host, world) => rollBackDisk(host, await copyDisk(host, world)),
  'the host is reinstalled': (host, world) => reinstallHost(host, world, 0),
};

/** Injects the round's faults concurrently, waits for recovery and checks that no write is lost. */
export async function runFaultRound(world: HostsWorld, round: FaultRound<LabHost['name']>): Promise<void> {
  const targets = round.faults.map(({ kind, on }) => ({ kind, host: world.host(on) }));
  await world.round(
    async () => {
      await Promise.all(targets.map(({ kind, host }) => injectors[kind](host, world)));
    },
    { replaced: targets.filter(({ kind }) => replacesMember(kind)).map(({ host }) => host) },
  );
}
