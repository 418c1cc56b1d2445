/**
 * Collects the raft positions that agents have recorded for the local member. A report stays valid after its sender has
 * gone, and one that proves a rollback is stored, so that it also survives a reboot.
 */
import { FileError, ignoreErrors, readDiskVerified } from '@etcd-agent/platform';
import { type RaftPositionView, raftPositionSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';
import type { ObservationHistory } from '../cluster/observation-history.js';
import type { PeerObservation } from '../cluster/observe-cluster.js';
import { isBeyond, type RecordedPosition } from '../derive-state.js';

const proofSchema = z.object({
  ...raftPositionSchema.shape,
  memberId: z.string(),
  by: z.string(),
  /** The etcd that was already running. An override that started this process did not know of the proof. */
  pid: z.int().optional(),
  isOverridden: z.boolean(),
});
type Proof = z.infer<typeof proofSchema>;

export class RecordedPositions {
  onOverride: (lost: RecordedPosition) => Promise<unknown> = async () => {};
  private readonly file: StateFile<Proof>;
  /** An unreadable file blocks no start, but is read again until a new proof replaces it. */
  private isLoaded = false;
  private proof: Proof | undefined;
  private isSaved = true;
  /** The latest reports, by peer and member. */
  private readonly reports = new Map<string, RecordedPosition>();

  constructor(
    private readonly host: AgentHost,
    private readonly history: ObservationHistory,
  ) {
    this.file = new StateFile(host.files, host.paths.diskRollback, {
      schema: proofSchema,
      onDamage: 'absent',
    });
  }

  /** The position that the local WAL is proven to lack, unless an operator has accepted the loss. */
  get missing(): RecordedPosition | undefined {
    return this.proof?.isOverridden === false ? this.proof : undefined;
  }

  /** Call this before the other methods. */
  async learn(memberId: string, peers: readonly PeerObservation[]): Promise<void> {
    if (!this.isLoaded) await this.load().catch(ignoreErrors(FileError));
    if (!this.isSaved) await this.save(this.proof);
    for (const peer of peers) {
      const report = peer.kind === 'up' && peer.view.remembered.find((each) => each.memberId === memberId);
      const key = `${peer.node} ${memberId}`;
      const known = this.reports.get(key);
      if (report && (known === undefined || isBeyond(report, known)))
        this.reports.set(key, { ...report, by: peer.node });
    }
  }

  /** Omits the terms and indexes whose loss an operator has accepted. */
  of(memberId: string): RecordedPosition[] {
    const own = this.history.positions().map((each) => ({ ...each, by: 'this agent' }));
    const recorded = [...own, ...this.reports.values()].filter((each) => each.memberId === memberId);
    const { proof } = this;
    if (proof?.memberId !== memberId) return recorded;
    if (!proof.isOverridden) return [...recorded, proof];
    return recorded.map((each) => ({
      ...each,
      term: BigInt(each.term) > BigInt(proof.term) ? each.term : '0',
      index: BigInt(each.index) > BigInt(proof.index) ? each.index : '0',
    }));
  }

  /** Stores the proof if the WAL, which ends at `end`, is behind. */
  async compare(memberId: string, end: RaftPositionView, pid: number | undefined): Promise<void> {
    const later = this.of(memberId).filter((each) => isBeyond(each, end));
    const highest = (field: keyof RaftPositionView): RecordedPosition =>
      later.reduce((a, b) => (BigInt(b[field]) > BigInt(a[field]) ? b : a));
    if (later.length === 0) return;
    const { index, by } = highest('index');
    const proof = { memberId, term: highest('term').term, index, by, pid, isOverridden: false };
    const known = this.proof;
    const isKnown = known?.memberId === memberId && !known.isOverridden && !isBeyond(proof, known);
    if (!isKnown || (pid === undefined && known.pid !== undefined)) await this.save(proof);
  }

  /** Ends the proof if an operator has started etcd in spite of it, or if the member serves again. */
  async noteRunning(memberId: string, pid: number, isServing: boolean): Promise<void> {
    if (isServing) this.reports.clear();
    const { proof } = this;
    // An undone restore brings the previous member back, so its proof stays.
    if (proof?.memberId !== memberId || proof.isOverridden) return;
    const approval = await readDiskVerified(this.host.files, this.host.paths.diskVerified);
    if (approval?.bootId === '' && proof.pid !== pid) {
      await this.save({ ...proof, isOverridden: true });
      await this.onOverride(proof).catch(ignoreErrors(FileError));
    } else if (isServing) await this.save(undefined);
  }

  private async load(): Promise<void> {
    const stored = await this.file.read();
    // A save during the read is newer.
    if (!this.isLoaded) this.proof = stored;
    this.isLoaded = true;
  }

  /** If the disk is full, the proof applies from memory until it can be written. */
  private async save(proof: Proof | undefined): Promise<void> {
    this.proof = proof;
    this.isLoaded = true;
    this.isSaved = (await this.file.save(proof).then(() => true, ignoreErrors(FileError))) === true;
  }
}
