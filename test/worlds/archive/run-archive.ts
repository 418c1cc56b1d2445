/** Runs one seed: a few minutes of writes and faults on three hosts, and then a period in which the archive catches up. */
import { SimChance } from '../simulated/chance.js';
import { SimClock } from '../simulated/clock.js';
import { SimLog } from '../simulated/sim-log.js';
import { type ArchiveWorld, ArchivingHost } from './archiving-host.js';
import { archiveFaults } from './faults.js';
import { ArchiveInvariants } from './invariants.js';
import { MemoryBucket } from './memory-bucket.js';
import { RaftHistory } from './raft-history.js';

const stepMs = 500;
const checkMs = 10_000;
const faultsUntilMs = 120_000;
const faultMsMax = 30_000;
const writesUntilMs = faultsUntilMs + faultMsMax;
/** Allows for the longest backoff of the archiver, a snapshot and a handover of the uploads. */
const endMs = writesUntilMs + 110_000;

export interface ArchiveRun {
  readonly log: string;
  readonly events: ReadonlySet<string>;
  readonly violation: string | undefined;
}

export async function runArchive(seed: number): Promise<ArchiveRun> {
  const events = new Set<string>();
  const world = createWorld(seed, events);
  const violation = await run(world).then(
    () => undefined,
    (error: Error) => error.message,
  );
  return { log: world.log.text(), events, violation };
}

function createWorld(seed: number, events: Set<string>): ArchiveWorld {
  const clock = new SimClock();
  const chance = new SimChance(`archive ${seed}`);
  const log = new SimLog(clock);
  const note = (event: string, detail = '') => {
    events.add(event);
    log.add(event, detail);
  };
  const bucket = new MemoryBucket(chance.stream('bucket'), note);
  const world: ArchiveWorld = { clock, chance, log, note, bucket, hosts: [], histories: [], snapshots: [] };
  for (const name of ['etcd0', 'etcd1', 'etcd2']) world.hosts.push(new ArchivingHost(world, name));
  world.histories.push(new RaftHistory(world.hosts, chance, note, 1));
  return world;
}

async function run(world: ArchiveWorld): Promise<void> {
  const { clock, chance, hosts, histories } = world;
  const invariants = new ArchiveInvariants(world);
  scheduleFaults(world);
  for (const host of hosts) clock.after(chance.int(0, 2_000), () => host.startAgent());
  let writesMax = 2;
  for (let nowMs = stepMs; ; nowMs += stepMs) {
    const history = histories.at(-1)!;
    if (chance.happens(0.05)) writesMax = chance.pick([0, 1, 2, 3]);
    if (nowMs < writesUntilMs) writeAndSnapshot(world, chance.int(0, writesMax));
    history.step();
    for (const host of hosts) host.saveDatabase();
    await clock.runUntil(nowMs);
    if (nowMs % checkMs !== 0) continue;
    await invariants.check();
    try {
      if (nowMs > writesUntilMs) return await invariants.checkCaughtUp();
    } catch (error) {
      if (nowMs >= endMs) throw error;
    }
  }
}

function writeAndSnapshot({ chance, hosts, histories }: ArchiveWorld, writes: number): void {
  for (let count = 0; count < writes; count++)
    histories
      .at(-1)!
      .write(chance.happens(0.75) ? 'put' : chance.pick(['failedTransaction', 'login', 'membership']));
  if (chance.happens(0.02)) chance.pick(hosts).isSnapshotDue = true;
}

/** Each seed uses only some kinds of faults, so that they recur and overlap. */
function scheduleFaults(world: ArchiveWorld): void {
  const { clock, hosts, note } = world;
  const chance = world.chance.stream('faults');
  const kinds = [
    'isolated leader',
    ...chance.shuffled(Object.keys(archiveFaults)).slice(0, chance.int(2, 8)),
  ];
  for (let count = chance.int(5, 16); count > 0; count--) {
    const kind = chance.pick(kinds);
    const host = chance.pick(hosts);
    const inject = () => {
      note(kind, host.name);
      const end = archiveFaults[kind]!(host, world);
      if (end === undefined) return;
      clock.after(chance.int(500, faultMsMax), () => {
        note(`end of ${kind}`, host.name);
        end();
      });
    };
    const isDuringWrite = chance.happens(0.5);
    clock.at(chance.int(0, faultsUntilMs), () => {
      if (isDuringWrite) host.disk.duringNextWrite.push(() => clock.nowMs <= faultsUntilMs && inject());
      else inject();
    });
  }
}
