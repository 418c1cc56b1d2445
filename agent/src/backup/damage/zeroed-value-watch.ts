/** Finds out whether a client wrote the values that have a zeroed block, and raises `zeroedValue` until that is known. */
import { formatZeroedKey, type ZeroedRecord, zeroedRecordId, zeroedWarnings } from '@etcd-agent/etcd';
import { fallBackTo } from '@etcd-agent/platform';
import { defaultSnapshotMaxAgeMs, historyIdOf, type MemberSpec } from '@etcd-agent/protocol';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import { walPathOf } from '../../member/data/wal-links.js';
import { isUnsettled, matchInFile, type ZeroedValue } from '../../member/data/zeroed-values.js';
import type { KeyHistory } from '../history/key-history.js';
import { lastTakenBy } from '../snapshots/retention/snapshot-order.js';
import type { SnapshotHistory } from '../snapshots/snapshot-history.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import { compareWithMembers, compareWithSnapshots } from './zeroed-value-copies.js';

const pollMs = 5_000;
/** Each round reads the unsettled values from etcd, so the interval grows with their number. */
const pollMsPerValue = 5_000;

export class ZeroedValueWatch {
  private readonly loop = new Loop();
  private readonly rounds = new Mutex();
  private readonly closing = new AbortController();
  private reported: string | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Pick<
      Healer,
      'zeroed' | 'lastAssessment' | 'conditions' | 'events' | 'compareKeys'
    >,
    private readonly snapshots: Pick<Snapshots, 'store' | 'marks' | 'finder'>,
    private readonly history: Pick<SnapshotHistory, 'isDiscarded'>,
    private readonly worker: Pick<KeyHistory, 'run'>,
  ) {
    healer.zeroed.onAdded = () => this.loop.wake();
    snapshots.marks.onZeroed = (records, takenAt) => healer.zeroed.add(records, takenAt);
    snapshots.marks.cleanTimes = () => this.cleanTimes();
  }

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: async () => pollMs + pollMsPerValue * (await this.settle()),
      delayMs: () => pollMs,
      onError: (error) => this.host.log.warn({ err: error }, 'cannot compare the values with a zeroed block'),
    });
  }

  close(): Promise<void> {
    this.closing.abort();
    return this.loop.close();
  }

  /** See `snapshot.zeroed`. */
  async examine(records: readonly ZeroedRecord[]): Promise<ZeroedRecord[]> {
    await this.healer.zeroed.add(records);
    if (records.length > 0) await this.settle();
    // The snapshot keeps its values even if the member has been repaired meanwhile.
    return (await this.unsettled(records)).map(({ revision, key, digest, storedKey }) => ({
      revision,
      key,
      digest,
      storedKey,
    }));
  }

  /** Describes the unconfirmed values in a stored snapshot that has been checked. */
  async warningsOf(sha256: string): Promise<string[]> {
    const { store, snapshot } = await this.snapshots.finder.require(sha256);
    const path = store.pathOf(snapshot);
    const values = await this.healer.zeroed.list();
    const known = new Set(values.map(zeroedRecordId));
    const unconfirmed = values.filter(({ state }) => state !== 'confirmed').sort(damagedFirst);
    const matches = await matchInFile(this.host.files, path, unconfirmed);
    return zeroedWarnings([
      ...unconfirmed.filter((_, at) => matches[at] === 'same'),
      ...(store.marks.zeroed.get(path) ?? []).filter((record) => !known.has(zeroedRecordId(record))),
    ]);
  }

  /** Runs one round, and returns the number of values that it read from etcd. */
  settle(): Promise<number> {
    return this.rounds.run(async () => {
      const { host, healer } = this;
      const assessment = healer.lastAssessment();
      if (assessment === undefined) return 0;
      await this.searchBackups(assessment.spec).catch((error: unknown) =>
        host.log.warn({ err: error }, 'cannot search the backups for the values with a zeroed block'),
      );
      const current = healer.lastAssessment() ?? assessment;
      if (current.observed.own.kind !== 'answers') return 0;
      const values = await this.unsettled();
      if (values.length > 0) await healer.zeroed.update(await compareWithMembers(host, current, values));
      await this.report(await this.unsettled());
      return values.length;
    });
  }

  /** Neither the earlier snapshots nor the log gain evidence later, so each value is looked up once. */
  private async searchBackups({ cluster, etcd }: MemberSpec): Promise<void> {
    const { zeroed } = this.healer;
    const added = (await zeroed.list()).filter(({ state }) => state === 'new');
    if (added.length === 0) return;
    const store = await this.snapshots.store();
    // Before a restore, the same revision may have had another value.
    const snapshots = (await store.listUnmarked())
      .filter(({ origin, at }) => origin === 'scheduled' && !this.history.isDiscarded(at))
      .map((snapshot) => ({ path: store.pathOf(snapshot), at: snapshot.at }));
    const compared: ZeroedValue[] = [];
    for (const value of added) compared.push(await compareWithSnapshots(this.host.files, snapshots, value));
    await zeroed.update(compared);

    const records = compared.filter(({ state }) => state === 'new');
    if (records.length === 0) return;
    const job = {
      records,
      walDir: walPathOf(etcd.dataDir),
      logDir: store.logDir,
      history: historyIdOf(cluster),
    };
    const logged = new Set(await this.worker.run('loggedValues', job, this.closing.signal));
    await zeroed.update(
      records.map((value) => ({ ...value, state: logged.has(zeroedRecordId(value)) ? 'confirmed' : 'open' })),
    );
  }

  private async report(values: readonly ZeroedValue[]): Promise<void> {
    const { conditions, events } = this.healer;
    const [first] = values;
    const [warning] = zeroedWarnings(values);
    const isNew = warning !== this.reported;
    this.reported = warning;
    if (first === undefined) return conditions.clear('zeroedValue');
    const finding =
      first.state === 'damaged'
        ? 'it is damaged, because an earlier snapshot has another value at that revision'
        : 'neither the log nor another member confirms it';
    const stored = await (await this.snapshots.store())
      .list()
      .catch(fallBackTo([], this.host.log, 'cannot list the snapshots'));
    const [kept] = lastTakenBy(stored, [first.cleanAt]);
    const more = values.length === 1 ? '' : ` (and ${values.length - 1} more)`;
    conditions.raise('zeroedValue', `the value at revision ${first.revision}${more}: ${finding}`, {
      key: formatZeroedKey(first),
      ...(kept && { snapshot: kept.name }),
    });
    if (!isNew) return;
    // The comparison gets the member replaced if the others outvote it.
    void this.healer.compareKeys();
    await events.record('waiting', 'zeroedValue', `${warning}; ${finding}`);
  }

  /** Without evidence of damage, a value is given up after `maxAge`, because nothing may ever confirm it. */
  private async unsettled(inSnapshot: readonly ZeroedRecord[] = []): Promise<ZeroedValue[]> {
    const ids = new Set(inSnapshot.map(zeroedRecordId));
    const values = (await this.healer.zeroed.list()).filter((value) =>
      ids.has(zeroedRecordId(value)) ? value.state !== 'confirmed' : isUnsettled(value),
    );
    if (values.length === 0) return [];
    const oldest = await this.oldestRetainedTime();
    return values.filter(({ state, foundAt }) => state === 'damaged' || foundAt >= oldest).sort(damagedFirst);
  }

  /** A client that keeps writing unconfirmed zeros costs at most two snapshots. */
  private async cleanTimes(): Promise<string[]> {
    const oldest = await this.oldestRetainedTime();
    const values = (await this.unsettled())
      .filter(({ cleanAt }) => cleanAt >= oldest)
      .sort((a, b) => Date.parse(a.cleanAt) - Date.parse(b.cleanAt));
    const kept = values.filter(
      ({ state }, at) => state === 'damaged' || at === 0 || at === values.length - 1,
    );
    return [...new Set(kept.map(({ cleanAt }) => cleanAt))];
  }

  private async oldestRetainedTime(): Promise<string> {
    const maxAgeMs = (await this.host.store.spec())?.snapshots?.maxAgeMs ?? defaultSnapshotMaxAgeMs;
    return new Date(this.host.clock.now().getTime() - maxAgeMs).toISOString();
  }
}

function damagedFirst(a: ZeroedValue, b: ZeroedValue): number {
  return Number(b.state === 'damaged') - Number(a.state === 'damaged');
}
