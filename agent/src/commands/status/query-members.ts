/** Queries the etcd members directly, with the agent's credentials. */
import { connectEtcd, type EtcdAdmin, EtcdError, parseEnvFile } from '@etcd-agent/etcd';
import { openGrpcClient } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { ClientCredentials } from '../../certificates/client-certificate.js';
import type { AgentHost } from '../../host/agent-host.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import type { MemberProbe } from './facts.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;
type Target = Pick<MemberProbe, 'node' | 'endpoint' | 'isLocal'>;

/** During an outage, every read takes this long. */
const deadlineMs = 3_000;

/** Returns one probe for each member. Without a spec, the local etcd supplies the member list. */
export async function queryMembers(
  host: Host,
  spec: MemberSpec | undefined,
  credentials: ClientCredentials,
): Promise<MemberProbe[]> {
  const probeAll = (targets: readonly Target[]) =>
    Promise.all(targets.map((each) => probe(each, credentials)));
  if (spec !== undefined) return probeAll(await targetsInSpec(host, spec));
  const local = await probeAll(await targetsInConf(host));
  const others = (local[0]?.members ?? [])
    .filter(({ name, started }) => started && name !== local[0]?.node)
    .flatMap(({ name, clientURLs }) => {
      const endpoint = clientURLs.find(isEndpoint);
      return endpoint === undefined ? [] : [{ node: name, endpoint, isLocal: false }];
    });
  return [...local, ...(await probeAll(others))];
}

async function targetsInSpec(host: Host, spec: MemberSpec): Promise<Target[]> {
  const own = await localEndpoint(host, spec);
  return spec.agents
    .filter(({ name }) => !spec.unwanted.includes(name))
    .map(({ name, clientURLs }) => {
      const isLocal = name === spec.node;
      return { node: name, endpoint: isLocal ? own : clientURLs[0]!, isLocal };
    });
}

async function targetsInConf({ files, paths }: Host): Promise<Target[]> {
  const { values } = parseEnvFile(await files.readText(paths.etcdConf).catch(() => ''));
  const urls = ['ETCD_ADVERTISE_CLIENT_URLS', 'ETCD_LISTEN_CLIENT_URLS'].flatMap(
    (name) => values.get(name)?.split(',') ?? [],
  );
  const endpoint = urls.find(isEndpoint);
  const node = values.get('ETCD_NAME');
  return endpoint === undefined || node === undefined ? [] : [{ node, endpoint, isLocal: true }];
}

/** These URLs have not passed the spec's validation, and they end up in a shell command. */
function isEndpoint(url: string): boolean {
  return /^https:\/\/[\w.:[\]-]+$/.test(url);
}

async function probe(target: Target, credentials: ClientCredentials): Promise<MemberProbe> {
  const errors: EtcdError[] = [];
  const orUndefined = <T>(call: Promise<T>): Promise<T | undefined> =>
    call.catch((error: unknown) => {
      if (!(error instanceof EtcdError)) throw error;
      errors.push(error);
      return undefined;
    });
  const admin: EtcdAdmin = await connectEtcd(
    { endpoint: target.endpoint, ...credentials, deadlineMs },
    openGrpcClient,
  );
  try {
    const [status, read, members] = await Promise.all([
      orUndefined(admin.status()),
      orUndefined(admin.linearizableRead()),
      orUndefined(admin.memberList({ linearizable: false })),
    ]);
    const servesReads = read !== undefined;
    const failure = errors[0] && { kind: errors[0].kind, reason: errors[0].reason };
    const alarms = servesReads ? await orUndefined(admin.alarms()) : undefined;
    return {
      ...target,
      status,
      servesReads,
      members,
      failure,
      alarms: alarms?.map(({ type }) => type) ?? [],
    };
  } finally {
    admin.close();
  }
}
