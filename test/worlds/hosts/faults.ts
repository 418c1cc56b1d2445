/** Faults to inject on a host, one function each. Recovery is left to the agents. */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { memberIdFromUint64 } from '@etcd-agent/etcd';
import { expect } from 'vitest';
import { writtenKeyPrefix } from '../../hosts/lab/application.js';
import { flipWalBytes, lastWalIndex, walDir } from '../../hosts/lab/data-dir.js';
import type { LabHost } from '../../hosts/lab/host.js';
import { addAddress, removeAddress } from '../../hosts/lab/network.js';
import { enrol, waitForAgentPort } from '../../hosts/lab/operator.js';
import { type PartitionEndpoint, partitionNetwork } from '../../hosts/lab/partition.js';
import { runDir } from '../../hosts/lab/paths.js';
import { mainPid } from '../../hosts/lab/services.js';
import { sleep } from '../../support/wait.js';
import { dataDir, type HostsWorld } from './hosts-world.js';

/** Signals the process directly instead of stopping the unit, so systemd restarts it. */
export async function signalEtcd(host: LabHost, signal: 'KILL' | 'TERM' | 'STOP'): Promise<void> {
  await host.must('sh', '-c', `kill -${signal} ${await mainPid(host, 'etcd')}`);
}

/** Removes the data atomically, because an etcd that started during the deletion would see some of the files. */
export async function wipeDataDir(host: LabHost, etcd: 'running' | 'killed'): Promise<void> {
  const end = etcd === 'killed' ? `kill -KILL ${await mainPid(host, 'etcd')}` : ':';
  await host.must('sh', '-c', `set -e; mv ${dataDir} ${dataDir}.taken; ${end}; rm -rf ${dataDir}.taken`);
}

export async function corruptWal(host: LabHost): Promise<void> {
  // If etcd were killed first, systemd would restart it while its files are being changed.
  await signalEtcd(host, 'STOP');
  flipWalBytes(host.path(walDir(dataDir)), writtenKeyPrefix);
  await signalEtcd(host, 'KILL');
}

export async function powerCut(host: LabHost, forMs: number): Promise<void> {
  await host.powerCut();
  await sleep(forMs);
  await host.boot();
}

export async function reboot(host: LabHost): Promise<void> {
  await host.shutDown();
  await host.boot();
}

export async function loseAddress(host: LabHost, forMs: number): Promise<void> {
  await host.powerCut();
  await removeAddress(host.name);
  await sleep(forMs);
  await host.boot();
}

export function regainAddress(host: LabHost): Promise<void> {
  return addAddress(host.name);
}

/** Partitions the host from the other hosts, the coordinator and the application. */
export function isolateHost(host: LabHost, { hosts }: HostsWorld): Promise<void> {
  const others: PartitionEndpoint[] = hosts.filter((each) => each !== host).map(({ name }) => name);
  return partitionNetwork([host.name], [...others, 'coordinator', 'application']);
}

/** Gives the host a fresh disk, and enrols it again with the manual stages. */
export async function reinstallHost(host: LabHost, { lab }: HostsWorld, forMs: number): Promise<void> {
  await host.powerCut();
  await host.reinstall();
  await sleep(forMs);
  await host.boot();
  await host.must('systemctl', 'enable', '--now', 'etcd-agent');
  await waitForAgentPort(host);
  await enrol(lab, host, { replace: true });
  expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
}

/**
 * Copies the host's disk for `rollBackDisk`, and waits until `others` (by default all peers) have recorded enough progress
 * to detect a rollback.
 */
export async function copyDisk(
  host: LabHost,
  world: HostsWorld,
  others: readonly LabHost[] = world.hosts.filter((each) => each !== host),
): Promise<string> {
  const copies = join(runDir, 'copies');
  mkdirSync(copies, { recursive: true });
  const copy = join(copies, `${host.name}-${Math.round(performance.now())}`);
  const { header } = await world.application.request('status', host);
  await host.copyDisk(copy);
  await world.waitUntilRecorded(
    host,
    memberIdFromUint64(header.member_id),
    lastWalIndex(join(copy, walDir(dataDir))),
    others,
  );
  return copy;
}

/** The host loses power and boots from the older disk, so its agent's state is rolled back along with etcd's. */
export async function rollBackDisk(host: LabHost, copy: string): Promise<void> {
  await host.powerCut();
  await host.restoreDisk(copy);
  await host.boot();
}

/** Kills the agent and starts it again after `forMs`. */
export async function killAgent(host: LabHost, forMs: number): Promise<void> {
  await host.must('systemctl', 'kill', '--signal=KILL', 'etcd-agent');
  await host.must('systemctl', 'stop', 'etcd-agent');
  await sleep(forMs);
  await host.must('systemctl', 'start', 'etcd-agent');
}

/** Moves the data away, mounts an empty file system of the given size in its place, and kills etcd. */
export async function mountEmptyDisk(host: LabHost, mebibytes: number): Promise<void> {
  const pid = await mainPid(host, 'etcd');
  const moveAway = `mv ${dataDir} ${dataDir}.before; mkdir ${dataDir}`;
  const mount = `mount -t tmpfs -o size=${mebibytes}m,mode=700,uid=etcd,gid=etcd lab ${dataDir}`;
  await host.must('sh', '-c', `set -e; ${moveAway}; ${mount}; kill -KILL ${pid}`);
}
