/**
 * Healing state that survives agent restarts. It includes counters, the repair history, the member ID assigned by the
 * last repair, the data directory's file system ID, and any request to pause healing or replace the member. The journal
 * of a repair in progress is stored in a separate file.
 */
import type { Files } from '@etcd-agent/platform';
import { healingPauseSchema, hexIdSchema, raftPositionSchema, uint64Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentPaths } from '../config.js';
import { Mutex } from '../mutex.js';
import { type RepairJournal, repairJournalSchema } from './repair-journal.js';
import { retryWithoutReservedSpace } from './reserved-space.js';
import { CachedStateFile, StateFile } from './state-file.js';

/** Number of past repairs to keep. */
const historyMax = 20;
/**
 * Number of raft positions to keep. This is enough for every member of the largest supported cluster, plus an equal
 * number of removed members.
 */
const positionsMax = 32;

const healStateSchema = z.strictObject({
  schema: z.literal(1),
  /** This node's member ID, if it has changed since bootstrap. */
  member: z.strictObject({ bootstrapId: z.uuid(), memberId: hexIdSchema }).optional(),
  fileSystem: z
    .strictObject({
      dataDir: z.string(),
      id: z.string(),
      /** The location and file system of a WAL that is outside the data directory. */
      wal: z.strictObject({ path: z.string(), id: z.string() }).optional(),
    })
    .optional(),
  pause: healingPauseSchema.optional(),
  /**
   * Set if this node is fenced (its etcd must stay stopped) because the cluster has been replaced. The value is the
   * generation number of the new cluster's member spec.
   */
  fencedBy: z.int().optional(),
  /** An operator's request to replace this node's member. */
  order: z.strictObject({ by: z.string(), at: z.iso.datetime() }).optional(),
  /** When the member failed after its last repair. Set only if that failure stopped the automatic repairs. */
  relapsedAt: z.iso.datetime().optional(),
  history: z
    .array(
      z.strictObject({
        rule: z.string(),
        startedAt: z.iso.datetime(),
        endedAt: z.iso.datetime(),
        oldMemberId: hexIdSchema,
        newMemberId: hexIdSchema,
        quarantines: z.array(z.string()),
      }),
    )
    .max(historyMax),
  counters: z.record(z.string(), z.number()),
});
export type StoredHealState = z.infer<typeof healStateSchema>;

const positionsSchema = z.strictObject({
  schema: z.literal(1),
  members: z.array(raftPositionSchema.extend({ memberId: hexIdSchema })).max(positionsMax),
  served: z.strictObject({ memberId: hexIdSchema, at: z.iso.datetime(), index: uint64Schema }).optional(),
});
export type StoredRaftPosition = z.infer<typeof positionsSchema>['members'][number];
/** The members' raft positions and the last successful linearizable read. Both must survive an agent restart. */
export type StoredObservations = Pick<z.infer<typeof positionsSchema>, 'members' | 'served'>;

/**
 * A member replacement request expires if the repair cannot start within this time. Acting on an old request would
 * surprise the operator.
 */
const replaceRequestMsMax = 10 * 60_000;

/**
 * Returns the pending member replacement request, unless it has expired. Expiry uses wall-clock time, because the
 * monotonic clock is not comparable across restarts. A request with a timestamp far in the future is also treated as
 * expired, because its age is unknown.
 */
export function pendingReplaceRequest(
  { order }: Pick<StoredHealState, 'order'>,
  wallMs: number,
): StoredHealState['order'] {
  return order !== undefined && Math.abs(wallMs - Date.parse(order.at)) < replaceRequestMsMax
    ? order
    : undefined;
}

const empty: StoredHealState = { schema: 1, history: [], counters: {} };

/** A pause that has expired stays in the file. */
export function activePause(
  { pause }: Pick<StoredHealState, 'pause'>,
  wallMs: number,
): StoredHealState['pause'] {
  return pause !== undefined && Date.parse(pause.until) > wallMs ? pause : undefined;
}

/** A write-through cache of the healing state. A corrupt file causes a StateError and is never treated as empty. */
export class HealStore {
  private readonly memoryFile: CachedStateFile<StoredHealState>;
  private readonly journalFile: CachedStateFile<RepairJournal>;
  private readonly positionsFile: StateFile<z.infer<typeof positionsSchema>>;
  /** Serializes updates so that each sees the result of the previous one. */
  private readonly updates = new Mutex();
  /** Incremented on every update, so that stale decisions can be detected. */
  private changes = 0;

  constructor(
    private readonly files: Files,
    private readonly paths: AgentPaths,
  ) {
    const onDamage = 'fail';
    this.memoryFile = new CachedStateFile(files, paths.healing, {
      schema: healStateSchema,
      onDamage,
      afterLoss:
        'the agent then confirms its member ID with the cluster; a pause and the repair history are lost',
    });
    this.journalFile = new CachedStateFile(files, paths.repair, {
      schema: repairJournalSchema,
      onDamage,
      afterLoss: 'the agent then repairs its member again if necessary',
    });
    this.positionsFile = new StateFile(files, paths.positions, {
      schema: positionsSchema,
      onDamage,
      afterLoss: "the agent then relies on its peers' records to detect a rolled-back disk",
    });
  }

  async read(): Promise<StoredHealState> {
    return (await this.memoryFile.read()) ?? empty;
  }

  get version(): number {
    return this.changes;
  }

  /** Updates the healing state and resolves once the update is on disk. */
  change(change: (memory: StoredHealState) => StoredHealState): Promise<void> {
    return this.updates.run(async () => {
      const next = change(await this.read());
      await this.memoryFile.save({ ...next, history: next.history.slice(-historyMax) });
      this.changes += 1;
    });
  }

  journal(): Promise<RepairJournal | undefined> {
    return this.journalFile.read();
  }

  /**
   * Saves the repair journal. If the disk is full, releases the agent's reserved disk space and retries, so that the
   * repair can continue.
   */
  async saveJournal(journal: RepairJournal): Promise<void> {
    await retryWithoutReservedSpace(
      () => this.journalFile.save(journal),
      () => this.files.remove(this.paths.reserve),
    );
  }

  closeJournal(): Promise<void> {
    return this.journalFile.save(undefined);
  }

  async observations(): Promise<StoredObservations> {
    return (await this.positionsFile.read()) ?? { members: [] };
  }

  async saveObservations({ members, served }: StoredObservations): Promise<void> {
    const kept = { schema: 1, members: members.slice(-positionsMax) } as const;
    await this.positionsFile.save(served === undefined ? kept : { ...kept, served });
  }

  /** Deletes the healing state of a member that the agent no longer manages. */
  async forget(): Promise<void> {
    await this.change(() => empty);
    await this.positionsFile.save(undefined);
  }
}
