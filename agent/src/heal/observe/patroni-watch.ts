/** Finds the Patroni clusters that an interruption of a member endangers. The search never delays an observation. */
import {
  compareVersions,
  type EtcdConnection,
  type EtcdVersion,
  parseEtcdVersion,
  predatesPatroniFixes,
  renewalRequiresLogin,
} from '@etcd-agent/etcd';
import type { AgentHost } from '../../host/agent-host.js';
import type { MemberDbSize, PatroniRisk } from '../plan/maintenance-facts.js';

const refreshMs = 20_000;
const resultMsMax = 60_000;
const searchMsMax = 10_000;

export class PatroniWatch {
  private last: { readonly risk: PatroniRisk; readonly atMs: number } | undefined;
  private isSearching = false;

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'readApplications'>,
    private readonly onResult: () => void,
  ) {}

  observe(members: readonly MemberDbSize[], connection: Omit<EtcdConnection, 'deadlineMs'>): PatroniRisk {
    const versions = members.flatMap(({ version }) => parseEtcdVersion(version) ?? []).sort(compareVersions);
    const [oldest] = versions;
    if (oldest === undefined || !renewalRequiresLogin(versions)) return { kind: 'checked', endangered: [] };
    const { last } = this;
    const ageMs = this.host.clock.monotonicMs() - (last?.atMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs >= refreshMs && !this.isSearching) void this.search(connection, oldest);
    return last !== undefined && ageMs < resultMsMax ? last.risk : { kind: 'checking' };
  }

  private async search(connection: Omit<EtcdConnection, 'deadlineMs'>, oldest: EtcdVersion): Promise<void> {
    this.isSearching = true;
    const risk = await this.host.readApplications({ ...connection, deadlineMs: searchMsMax }, oldest).then(
      ({ isAuthEnabled, patroni }): PatroniRisk => ({
        kind: 'checked',
        endangered: patroni.clusters
          .filter(({ isPaused, members }) => isAuthEnabled && !isPaused && members.some(predatesPatroniFixes))
          .map(({ prefix }) => prefix),
      }),
      ({ message }: Error): PatroniRisk => ({ kind: 'unreadable', why: message }),
    );
    this.last = { risk, atMs: this.host.clock.monotonicMs() };
    this.isSearching = false;
    this.onResult();
  }
}
