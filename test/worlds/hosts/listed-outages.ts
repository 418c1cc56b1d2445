/** Compares the outages that `status` lists with the pauses between an application's acknowledged writes. */

import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { LiveCluster } from '@etcd-agent/coordinator';
import { type ClientApplication, findGaps, type Gap } from '../../hosts/lab/application.js';
import type { LabHost } from '../../hosts/lab/host.js';
import type { Lab } from '../../hosts/lab/lab.js';
import { runDir } from '../../hosts/lab/paths.js';
import { LoopDisk } from '../damage/loop-disk.js';

export type ListedOutage = LiveCluster['outages'][number];

/** Gives a host that has not booted yet its own file system for etcd's data. The lab unmounts it. */
export function mountDataDisk(host: LabHost): LoopDisk {
  const home = host.path('/var/lib/etcd');
  const { uid, gid } = statSync(home);
  const path = join(runDir, `disk-${host.name}`);
  mkdirSync(path);
  const disk = new LoopDisk(path);
  chownSync(path, uid, gid);
  execFileSync('mount', ['--bind', path, home]);
  return disk;
}

/** Returns the unplanned rows that had not ended by `sinceMs`. */
export async function listedOutages(lab: Lab, sinceMs: number): Promise<ListedOutage[]> {
  const { stdout } = await lab.coordinator(['status', '-o', 'json']);
  const { outages } = JSON.parse(stdout) as { outages: ListedOutage[] };
  return outages.filter(
    ({ cause, endedAt }) => cause !== 'planned' && (endedAt === null || Date.parse(endedAt) > sinceMs),
  );
}

/** The periods since `sinceMs` in which none of the hosts acknowledged a write. */
export function gapsOf(application: ClientApplication, hosts: readonly LabHost[], sinceMs: number): Gap[] {
  return findGaps(
    hosts.flatMap((host) => application.writeTimes(host)),
    sinceMs,
    Date.now(),
  );
}

/** Returns the outages during which the application wrote without a pause. An election need not cause one. */
export function unseenOutages(
  lab: Lab,
  application: ClientApplication,
  outages: readonly ListedOutage[],
): ListedOutage[] {
  return outages.filter(({ scope, cause, members, startedAt, endedAt, minMs, maxMs }) => {
    if (scope === 'election') return false;
    // systemd can restart a killed member within the second below which the application records no pause.
    if (scope === 'member' && cause === 'exit' && minMs === 0) return false;
    const hosts = lab.hosts.filter(({ name }) => scope === 'cluster' || members.includes(name));
    const endMs = endedAt === null ? Date.now() : Date.parse(endedAt);
    const startMs = maxMs === null ? Date.parse(startedAt) : endMs - maxMs;
    return !gapsOf(application, hosts, 0).some(
      ({ fromMs, untilMs }) => fromMs < endMs && untilMs > startMs && untilMs - fromMs >= minMs / 2,
    );
  });
}
