/**
 * The state of the data comparison that must survive an agent restart: whether the local database is independent, and
 * any open dispute. `update` writes both, and retries after a failure such as a full disk.
 */
import { isDeepStrictEqual } from 'node:util';
import type { MemberId } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';
import {
  type DatabaseMark,
  independenceFile,
  readDatabaseOrigin,
} from '../../../member/data/independence.js';
import type { DataDispute } from '../../plan/observed-state.js';

const idsSchema = z.array(z.string().transform((id) => id as MemberId)).readonly();
const disputeSchema = z.strictObject({
  clusterId: z.string(),
  groups: z.array(idsSchema).readonly(),
  copies: idsSchema,
});
type StoredDispute = z.infer<typeof disputeSchema>;

/** Limits the reads during fast polling. Safety does not depend on it, because a vote always reads the disk. */
const inspectMs = 2_000;

export class VoteRecords {
  /** Set while the local database may be a copy that has not matched all voters. */
  copy: DatabaseMark | undefined;
  private confirmed: DatabaseMark | undefined;
  private storedMark: DatabaseMark | undefined;
  private inspectedMs = Number.NEGATIVE_INFINITY;
  private open: StoredDispute | undefined;
  private storedDispute: StoredDispute | undefined;
  private clusterId: string | undefined;
  private readonly disputeFile: StateFile<StoredDispute>;

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'files' | 'paths' | 'log' | 'installedEtcd'>) {
    this.disputeFile = disputeFile(host);
  }

  async update(spec: MemberSpec): Promise<void> {
    if (this.clusterId === undefined) {
      this.storedMark = await independenceFile(this.host).read();
      this.storedDispute = await this.disputeFile.read();
      this.open = this.storedDispute;
    }
    this.clusterId = spec.cluster.clusterId;
    try {
      await this.saveDispute();
      await this.inspectDatabase(spec);
    } catch (error) {
      this.host.log.debug({ err: error }, 'cannot record the data comparison; retrying with the next poll');
    }
  }

  /** Restores the vote of a copy. `mark` must have been read before the comparison in which all voters matched. */
  confirm(mark: DatabaseMark): void {
    this.confirmed = mark;
    this.copy = undefined;
  }

  /** Returns the open dispute, unless all sides but one have left the cluster. */
  disputeAmong(members: readonly MemberId[]): DataDispute | undefined {
    if (this.open === undefined || this.open.clusterId !== (this.clusterId ?? '')) return undefined;
    const remaining = (ids: readonly MemberId[]) => ids.filter((id) => members.includes(id));
    const groups = this.open.groups.map(remaining).filter((group) => group.length > 0);
    return groups.length > 1 ? { kind: 'disputed', groups, copies: remaining(this.open.copies) } : undefined;
  }

  setDispute(dispute: DataDispute | undefined): void {
    const { clusterId = '' } = this;
    // An undo of the restore would bring back the previous cluster's dispute.
    if (dispute === undefined && this.open?.clusterId !== clusterId) return;
    this.open = dispute && { clusterId, groups: dispute.groups, copies: dispute.copies };
  }

  private async saveDispute(): Promise<void> {
    const { open } = this;
    if (isDeepStrictEqual(open, this.storedDispute)) return;
    await this.disputeFile.save(open);
    this.storedDispute = open;
  }

  private async inspectDatabase(spec: MemberSpec): Promise<void> {
    const nowMs = this.host.clock.monotonicMs();
    if (nowMs - this.inspectedMs < inspectMs) return;
    this.inspectedMs = nowMs;
    if (this.confirmed !== undefined) await this.saveMark(this.confirmed);
    this.confirmed = undefined;
    const origin = await readDatabaseOrigin(this.host, spec);
    if (origin === undefined) return;
    this.copy = origin.isIndependent ? undefined : origin.mark;
    await this.saveMark(origin.isIndependent ? origin.mark : undefined);
  }

  private async saveMark(mark: DatabaseMark | undefined): Promise<void> {
    if (isDeepStrictEqual(mark, this.storedMark)) return;
    await independenceFile(this.host).save(mark);
    this.storedMark = mark;
  }
}

export function disputeFile({ files, paths }: Pick<AgentHost, 'files' | 'paths'>): StateFile<StoredDispute> {
  return new StateFile(files, paths.dispute, {
    schema: disputeSchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });
}
