/** Checks the members' own member lists, both for health and for invariants that must hold under any fault. */
import type { ClientApplication, QueryResults } from '../../hosts/lab/application.js';
import type { LabHost } from '../../hosts/lab/host.js';

type List = NonNullable<QueryResults['members']['members']>;

/** One member's view of the cluster. `silent` is the error if it did not respond. */
export interface MemberView {
  readonly host: LabHost;
  readonly id?: string;
  readonly leader?: string | undefined;
  readonly list?: List;
  readonly silent?: string;
}

/** The polling interval. Each poll takes CPU from the cluster under test. */
const watchMs = 700;

/** Returns why the cluster is unhealthy, or undefined if every member lists one started voter per host. */
export function unhealthyReason(views: readonly MemberView[]): string | undefined {
  for (const { host, id, list, leader, silent } of views) {
    if (id === undefined || list === undefined) return `${host.name}: ${silent}`;
    if (leader === undefined) return `${host.name} knows no leader`;
    const text = `${host.name} lists ${JSON.stringify(list)}`;
    if (list.length !== views.length || list.some(isInFlight)) return text;
    if (list.find((each) => each.ID === id)?.name !== host.name) return `${host.name} runs as ${id}; ${text}`;
  }
  return undefined;
}

/** Polls every member's list continuously. `stop` returns the invariant violations. */
export function watchMemberLists(
  application: ClientApplication,
  hosts: readonly LabHost[],
): { stop(): Promise<readonly string[]> } {
  const wrong = new Set<string>();
  let stopped = false;
  const poll = async (host: LabHost) => {
    try {
      const { members = [] } = await application.query('members', host);
      for (const each of problemsOf(members)) wrong.add(`${host.name}: ${each}`);
    } catch {
      // The member is not responding.
    }
  };
  const watching = (async () => {
    while (!stopped) {
      await Promise.all(hosts.map(poll));
      await new Promise((resolve) => setTimeout(resolve, watchMs));
    }
  })();
  return {
    async stop() {
      stopped = true;
      await watching;
      return [...wrong];
    },
  };
}

function problemsOf(list: List): string[] {
  const inFlight = list.filter(isInFlight);
  const urls = list.flatMap(({ peerURLs }) => peerURLs);
  return [
    ...(inFlight.length > 1 ? [`${inFlight.length} entries in flight: ${JSON.stringify(inFlight)}`] : []),
    ...(new Set(urls).size < urls.length ? [`two entries of one node: ${JSON.stringify(list)}`] : []),
  ];
}

/** A member that has started has a name. */
function isInFlight({ name, isLearner }: List[number]): boolean {
  return name === undefined || name === '' || isLearner === true;
}
