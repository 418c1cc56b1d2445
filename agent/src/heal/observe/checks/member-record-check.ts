/**
 * Detects stale member records in the local etcd database by comparing them with the live member list. The check runs
 * infrequently and reads only a few database pages.
 */
import { BoltError, isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { readDatabase } from '../../../member/data/read-database.js';
import type { ClusterFacts, MemberRecordFacts } from '../../plan/observed-state.js';

/**
 * How often to check the member records in etcd's database. They can change after a membership change or an etcd
 * restart.
 */
const readMs = 60_000;
/** Time allowed for etcd to commit an update to its database. */
const writtenMs = 1_000;
/**
 * Maximum number of attempts to correct the member records in etcd's database. This allows one attempt per member in
 * any realistic cluster.
 */
const writesMax = 12;

const right: MemberRecordFacts = { kind: 'notWrong' };

export class MemberRecordCheck {
  private last: { readonly atMs: number; readonly of: string; readonly facts: MemberRecordFacts } | undefined;
  private writes = 0;
  private writtenAtMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'clock'>) {}

  /**
   * Checks etcd's database for stale member records. `version` is the local etcd version, or undefined if etcd is not
   * responding.
   */
  async facts(
    dataDir: string,
    version: string | undefined,
    cluster: ClusterFacts,
    refresh: boolean,
  ): Promise<MemberRecordFacts> {
    const nowMs = this.host.clock.monotonicMs();
    const parsed = version === undefined ? undefined : parseEtcdVersion(version);
    if (parsed?.major !== 3 || parsed.minor !== 5 || cluster.kind === 'unknown') return right;
    if (nowMs - this.writtenAtMs < writtenMs) return right;
    const of = cluster.members.map(({ id, role }) => `${id} ${role}`).join();
    const { last } = this;
    const isKept = last?.facts.kind === 'notWrong' && last.of === of && nowMs - last.atMs < readMs;
    if (isKept && !refresh) return right;
    const facts = await this.read(dataDir, cluster, isAtLeast(parsed, '3.5.30'));
    this.last = { atMs: nowMs, of, facts };
    if (facts.kind === 'notWrong') this.writes = 0;
    return facts;
  }

  /** Called after the agent asks etcd to rewrite a member record in its database. */
  noteWrite(): void {
    this.writes += 1;
    this.writtenAtMs = this.host.clock.monotonicMs();
  }

  private async read(
    dataDir: string,
    { members }: Extract<ClusterFacts, { kind: 'known' }>,
    writesRows: boolean,
  ): Promise<MemberRecordFacts> {
    try {
      const rows = (await readDatabase(this.host, dataDir)).members;
      const voters = new Set(members.filter(({ role }) => role === 'voter').map(({ id }) => id));
      const learners = rows.filter(({ id, role }) => role === 'learner' && voters.has(id));
      const stale = rows.filter((row) => !members.some(({ id }) => id === row.id));
      if (learners.length + stale.length === 0) return right;
      const ids = (of: typeof rows) => of.map(({ id }) => id);
      const writes = writesRows && this.writes < writesMax;
      return { kind: 'wrong', learners: ids(learners), previousIds: ids(stale), writes };
    } catch (error) {
      if (error instanceof FileError || error instanceof BoltError) return { kind: 'unreadable' };
      throw error;
    }
  }
}
