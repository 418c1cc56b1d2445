/** Deletes expired scheduled snapshots, and reports those that are kept because they may belong to another node. */

import { type Clock, FileError, ignoreErrors } from '@etcd-agent/platform';
import type { SnapshotPolicy, StoredSnapshot } from '@etcd-agent/protocol';
import type { Healer } from '../../../heal/healer.js';
import type { Snapshots } from '../snapshots.js';
import { expiredDefectiveSnapshots, expiredSnapshots, lastTakenBy } from './snapshot-order.js';

const rule = 'snapshot';
const namedPathsMax = 5;

export class SnapshotPruner {
  private reportedUncertain: string | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly snapshots: Snapshots,
    private readonly events: Healer['events'],
  ) {}

  /** @param own this node's scheduled snapshots, in creation order */
  async prune(
    own: readonly StoredSnapshot[],
    policy: SnapshotPolicy,
    scope: 'all' | 'defective',
  ): Promise<void> {
    const nowMs = this.clock.now().getTime();
    const defective = await (await this.snapshots.store()).listDefective();
    const marks = new Map(defective.map(({ name, mark }) => [name, mark]));
    const unmarked = own.filter(({ name }) => !marks.has(name));
    const kept = lastTakenBy(own, await this.snapshots.marks.cleanTimes());
    const expired = [
      ...expiredDefectiveSnapshots(own, marks, policy, nowMs),
      ...(scope === 'all' ? expiredSnapshots(unmarked, policy, nowMs) : []),
    ].filter((snapshot) => !kept.includes(snapshot));
    if (expired.length === 0) return;
    await this.snapshots.remove(expired);
    const names = expired.map(({ name }) => name).join(', ');
    await this.events.record('done', rule, `pruned old snapshots: ${names}`.slice(0, 1_000));
  }

  async describeUncertain(): Promise<string | undefined> {
    const paths = await (await this.snapshots.store()).listUncertain().catch(ignoreErrors(FileError));
    if (paths === undefined || paths.length === 0) return undefined;
    const more = paths.length > namedPathsMax ? ` and ${paths.length - namedPathsMax} more` : '';
    return `kept because the owner is uncertain: ${paths.slice(0, namedPathsMax).join(', ')}${more}`;
  }

  async reportUncertain(): Promise<void> {
    const text = await this.describeUncertain();
    if (text !== undefined && text !== this.reportedUncertain)
      await this.events.record('waiting', rule, text.slice(0, 1_000));
    this.reportedUncertain = text;
  }
}
