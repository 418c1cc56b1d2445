/** Ten years in steps of twelve hours. Every six weeks, one or two faults hit some hosts for up to four weeks. */
import { expect, test } from 'vitest';
import { SimChance } from '../simulated/chance.js';
import { BackupHost, bucketRetentionCount } from './backup-host.js';
import { backupFaults, clearFaults } from './faults.js';
import { RenewedCertificates } from './renewed-certificates.js';
import { coordinatorModules, DecadeWorld, dayMs, epochMs, GiB, snapshotPolicy } from './world.js';

const tickMs = dayMs / 2;
const decadeMs = 3_650 * dayMs;
const episodeMs = 42 * dayMs;
/** Enough for every snapshot at first, and for two at 8 GiB. */
const diskBytes = 56 * GiB;
const ofRestore = '/etcd/data.quarantine-restore/member/snap/db';

test('for ten years, a recent backup exists or status is degraded, backups resume unaided, and nothing grows', async () => {
  const chance = new SimChance(process.env.ETCD_AGENT_TEST_SEED ?? '1');
  const world = new DecadeWorld();
  const hosts: BackupHost[] = [];
  for (const node of ['n0', 'n1', 'n2']) hosts.push(new BackupHost(world, node, hosts));
  for (const host of hosts) {
    host.disk.write(ofRestore, GiB);
    clearFaults(host, world);
    await host.start();
  }
  const certificates = new RenewedCertificates(new Date(epochMs));
  const reported = new Set<string>();
  const names = Object.keys(backupFaults);
  let episode = { faults: [] as string[], untilMs: 0 };
  const ensure = (condition: boolean | undefined, claim: string) => {
    if (!condition)
      expect.fail(
        `day ${world.nowMs / dayMs}, ${episode.faults} until ${episode.untilMs / dayMs}: not true that ${claim}`,
      );
  };

  for (world.nowMs = tickMs; world.nowMs <= decadeMs; world.nowMs += tickMs) {
    const { nowMs } = world;
    const now = new Date(epochMs + nowMs);
    world.dbSizeBytes = Math.ceil((8 * GiB * nowMs) / decadeMs);
    if (nowMs % episodeMs === 0) {
      const chosen = [
        names[(nowMs / episodeMs) % names.length]!,
        ...(chance.happens(0.5) ? [chance.pick(names)] : []),
      ];
      episode = { faults: chosen, untilMs: nowMs + chance.int(2, 28) * dayMs };
      for (const name of new Set(chosen))
        for (const host of chance.happens(0.6) ? hosts : [chance.pick(hosts)])
          backupFaults[name]!(host, world);
    }
    for (const host of hosts) {
      if (nowMs === episode.untilMs) clearFaults(host, world);
      host.disk.capacityBytes = diskBytes - world.dbSizeBytes - host.foreignBytes;
      await host.archive(tickMs);
    }
    for (const host of hosts) await host.clock.tick();
    // The first renewal is due on day 243.
    if (world.isCoordinatorUp && nowMs > 270 * dayMs) certificates.renewDue(now);

    const status = await backupStatus(hosts, nowMs);
    const snapshotAgeMs = nowMs - Math.max(0, ...hosts.map(({ newest }) => Number(newest?.sha256 ?? 0)));
    const uploadAgeMs = nowMs - Math.max(0, ...world.bucket.map(({ revision }) => revision));
    const isRecovered = nowMs >= episode.untilMs + 4 * dayMs;
    ensure(snapshotAgeMs <= 2 * dayMs || status.snapshots, 'a missing snapshot is reported');
    ensure(uploadAgeMs <= 2 * dayMs || status.uploads, 'a missing upload is reported');
    ensure(
      snapshotAgeMs <= 2 * dayMs || (!isRecovered && /disk/.test(episode.faults.join())),
      'snapshots continue',
    );
    ensure(
      !isRecovered || (uploadAgeMs <= 2 * dayMs && !status.snapshots && !status.uploads),
      'backups resume',
    );
    ensure(
      certificates.leaf.notAfter > now && certificates.authority.notAfter > now,
      'the certificates are valid',
    );
    const isLate = now.getTime() - certificates.leaf.notBefore.getTime() > (365 * dayMs * 2) / 3 + 7 * dayMs;
    ensure(certificates.warnings(now).length > 0 === isLate, 'exactly an overdue renewal is reported');
    for (const [name, isOverdue] of Object.entries({ ...status, renewal: isLate }))
      if (isOverdue) reported.add(name);

    for (const { disk, newest, repairs, errors, node } of hosts) {
      ensure(errors.length === 0, `${node} has no error: ${errors[0]}`);
      ensure(!newest || disk.contents.has(`/snapshots/${newest.name}`), `${node} has its newest snapshot`);
      ensure(disk.contents.has(ofRestore), `${node} can undo the restore`);
      ensure(
        disk.directories.has(repairs.at(-1)?.quarantines[0] ?? '/'),
        `${node} has its newest quarantine`,
      );
      ensure(disk.contents.size + disk.directories.size < 150, `${node} has a bounded number of files`);
    }
    if (isRecovered && nowMs < episode.untilMs + 10 * dayMs)
      ensure(nowMs - (await latestRevision(hosts)) === snapshotAgeMs, 'latest is the newest');
    if ((nowMs + tickMs) % episodeMs !== 0) continue;

    ensure(world.bucket.length <= bucketRetentionCount + hosts.length, 'the bucket is pruned');
    for (const host of hosts) {
      const { disk, node, schedule, budget, events } = host;
      const { shortRetention, kept } = await budget.view();
      if (shortRetention !== null) reported.add('retention');
      ensure(
        (await schedule.stored()).length === snapshotPolicy.keep || shortRetention !== null,
        `${node} reports a short retention`,
      );
      ensure(nowMs > decadeMs / 4 || shortRetention === null, `${node} has space at first`);
      ensure(disk.freeBytes >= world.dbSizeBytes, `etcd can defragment on ${node}`);
      ensure(
        ![...disk.contents.keys()].some((path) => /incoming|replayed/.test(path)),
        `${node} has no temporary file`,
      );
      ensure(kept.length <= 2 && disk.directories.get('/etcd')!.size <= 3, `quarantines expire on ${node}`);
      ensure(
        disk.usedBytes('/state') < 2.1 * 1024 ** 2 && events.read(0, 1e9).events.length <= 4_000,
        `the events of ${node} rotate`,
      );
      ensure(largestCollection([schedule, host.segments]) < 100, `the memory of ${node} is bounded`);
    }
  }
  expect([...reported].sort()).toEqual(['renewal', 'retention', 'snapshots', 'uploads']);
});

/** Returns whether `status` reports snapshots and uploads as overdue. */
async function backupStatus(hosts: readonly BackupHost[], unchangedMs: number) {
  const settings = { every: '1d', s3: { bucket: 'sim', prefix: '' } } as never;
  const views = hosts.map(({ node, schedule }) => ({ node, snapshotAgeMs: schedule.ageMs() }));
  const agents = [];
  for (const { node, uploader, clock } of hosts) {
    const status = await uploader.status();
    const link = {
      nodeAddress: { name: node },
      clock: { offsetMs: clock.now().getTime() - Date.now() - 1_000 },
      call: async () => status,
    };
    agents.push((await coordinatorModules.queryAgentUploads(link as never, status.config!.settings))!);
  }
  return {
    snapshots: coordinatorModules.scheduledSnapshots(settings, views, {
      unchangedMs,
      isComplete: true,
      agents: [],
    }).overdue,
    uploads: coordinatorModules.uploadedSnapshots(settings, { unchangedMs, isComplete: true, agents })!
      .overdue,
  };
}

async function latestRevision(hosts: readonly BackupHost[]) {
  const lists = hosts.map(async ({ schedule, clock }) =>
    (await schedule.stored()).map((each) => ({
      ...each,
      ageMs: clock.now().getTime() - Date.parse(each.at),
    })),
  );
  return Number(
    coordinatorModules.mergeSnapshotsNewestFirst(await Promise.all(lists))[0]!.verified!.content.revision,
  );
}

/** The size of the largest array, map or set that is reachable through fields. Schemas are constant, and skipped. */
function largestCollection(value: unknown, seen = new Set()): number {
  if (typeof value !== 'object' || value === null || seen.has(value) || '_zod' in value) return 0;
  seen.add(value);
  const children = value instanceof Map || value instanceof Set ? [...value.values()] : Object.values(value);
  return Math.max(children.length, ...children.map((child) => largestCollection(child, seen)));
}
