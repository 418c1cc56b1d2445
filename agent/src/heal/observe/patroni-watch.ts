/** Finds the Patroni clusters that an interruption of a member endangers. */
import {
  type ApplicationFacts,
  compareVersions,
  type EtcdConnection,
  type EtcdVersion,
  parseEtcdVersion,
  predatesPatroniFixes,
  renewalRequiresLogin,
} from '@etcd-agent/etcd';
import type { AgentHost } from '../../host/agent-host.js';
import type { PatroniRisk } from '../plan/maintenance-facts.js';
import type { ClusterObservation } from './cluster/observe-cluster.js';

const refreshMs = 20_000;
const resultMsMax = 60_000;
const requestMsMax = 5_000;
const hintMsMax = 1_000;
/** Assumed for a member that does not respond, because a newer request could crash it. */
const oldestSupported: EtcdVersion = { major: 3, minor: 3, patch: 0, text: '3.3.0' };

interface Subject {
  readonly spec: { readonly node: string };
  readonly observation: Pick<ClusterObservation, 'endpoints'>;
  readonly credentials: Omit<EtcdConnection, 'endpoint' | 'deadlineMs'> | undefined;
}

/** Never rejects. */
export async function checkPatroni(
  host: Pick<AgentHost, 'readApplications'>,
  subject: Subject,
): Promise<Exclude<PatroniRisk, { kind: 'checking' }>> {
  if (!renewalRequiresLogin(versionsOf(subject))) return { kind: 'checked', endangered: [] };
  try {
    const { isAuthEnabled, patroni } = await searchPatroni(host, subject);
    const endangered = patroni.clusters.filter(
      ({ isPaused, members }) => isAuthEnabled && !isPaused && members.some(predatesPatroniFixes),
    );
    return { kind: 'checked', endangered: endangered.map(({ prefix }) => prefix) };
  } catch (error) {
    return { kind: 'unreadable', why: (error as Error).message };
  }
}

/** Only for a hint, so a failed search finds nothing. */
export async function findPatroniPrimaries(
  host: Pick<AgentHost, 'readApplications'>,
  subject: Subject,
): Promise<{ prefix: string; hosts: string[] }[]> {
  const clusters = await searchPatroni(host, subject, hintMsMax).then(
    ({ patroni }) => patroni.clusters,
    () => [],
  );
  return clusters.flatMap(({ prefix, members, primary }) =>
    members.filter(({ name }) => name === primary).map(({ hosts }) => ({ prefix, hosts: [...hosts] })),
  );
}

async function searchPatroni(
  host: Pick<AgentHost, 'readApplications'>,
  subject: Subject,
  searchMsMax?: number,
): Promise<ApplicationFacts> {
  const { spec, observation, credentials } = subject;
  const endpoint = observation.endpoints.find(({ node }) => node === spec.node)?.admin?.endpoint;
  if (endpoint === undefined || credentials === undefined)
    throw new Error('the agent is not connected to its member');
  const [oldest = oldestSupported] = versionsOf(subject).toSorted(compareVersions);
  return host.readApplications(
    { endpoint, ...credentials, deadlineMs: searchMsMax ?? requestMsMax },
    oldest,
    searchMsMax,
  );
}

function versionsOf({ observation }: Subject): EtcdVersion[] {
  return observation.endpoints.map(
    ({ status }) => parseEtcdVersion(status?.version ?? '') ?? oldestSupported,
  );
}

/** Runs `checkPatroni` in the background, so that it never delays an observation. */
export class PatroniWatch {
  private last: { readonly risk: PatroniRisk; readonly atMs: number } | undefined;
  private isSearching = false;

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'readApplications'>,
    private readonly onResult: () => void,
  ) {}

  observe(subject: Subject): PatroniRisk {
    const { last } = this;
    const ageMs = this.host.clock.monotonicMs() - (last?.atMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs >= refreshMs && !this.isSearching) void this.search(subject);
    return last !== undefined && ageMs < resultMsMax ? last.risk : { kind: 'checking' };
  }

  private async search(subject: Subject): Promise<void> {
    this.isSearching = true;
    const risk = await checkPatroni(this.host, subject);
    this.last = { risk, atMs: this.host.clock.monotonicMs() };
    this.isSearching = false;
    this.onResult();
  }
}
