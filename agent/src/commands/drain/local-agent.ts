/** Calls the agent on this host with the node's own certificate, which only root can read. */
import { access } from 'node:fs/promises';
import { DialError, FileError, linuxFiles, systemdServices } from '@etcd-agent/platform';
import {
  type AgentMethods,
  type DrainResult,
  Fault,
  LinkError,
  type MemberSpec,
  type RpcClient,
  type RpcParams,
} from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import { blocked } from '../../drain/plan/plan-drain.js';
import { type AgentConfig, agentPaths, listenHost, listenPort, serviceManagerOf } from '../../host/config.js';
import { currentStoredDrain } from '../../host/state/drain-record.js';
import { hasLostSpec, lostSpecText } from '../../host/state/lost-spec.js';
import { AgentStore, type StoredIdentity } from '../../host/state/store.js';
import { runningEtcdServers } from '../../member/inspect/etcd-servers.js';
import { connectToOwnAgent } from '../../rpc/peer-links.js';
import { observeService } from '../observe-service.js';

export type DrainAttempt = DrainResult & {
  readonly node: string | null;
  /** The end of an earlier drain of this node that is still in effect. */
  readonly earlierUntil?: string | undefined;
};

interface LocalNode {
  readonly identity: StoredIdentity | undefined;
  readonly spec: MemberSpec | undefined;
  readonly isSpecLost: boolean;
}

const slowMs = 1_000;
/** An attempt observes the cluster twice, and may wait for a healing step. */
const attemptMsMax = 30_000;

/** Makes one attempt. Calls `onSlow` if that takes more than a second. */
export async function requestDrain(
  config: AgentConfig,
  request: RpcParams<AgentMethods, 'peer.requestDrain'>,
  onSlow: () => void,
): Promise<DrainAttempt> {
  const local = await readLocalNode(config);
  const node = local.identity?.node ?? null;
  const timer = setTimeout(onSlow, slowMs);
  const result = await attempt(config, local, request).finally(() => clearTimeout(timer));
  if (result.kind !== 'blocked') return { ...result, node };
  const drain = await currentStoredDrain({ files: linuxFiles, paths: agentPaths(config) });
  return { ...result, node, earlierUntil: drain?.node === node ? drain.until : undefined };
}

export async function endDrain(
  config: AgentConfig,
): Promise<{ node: string | null; wasDrained: boolean; otherNode?: string | undefined }> {
  const { identity, spec } = await readLocalNode(config);
  if (identity === undefined || spec === undefined)
    return { node: identity?.node ?? null, wasDrained: false };
  const ended = await withAgent(config, identity, (agent) =>
    agent.call('peer.endDrain', {}, attemptMsMax),
  ).catch((error: unknown) => {
    const { reason, next } = unreachable(error);
    throw Object.assign(new Error(`cannot end the drain: ${reason}`), { next });
  });
  const drain = await currentStoredDrain({ files: linuxFiles, paths: agentPaths(config) });
  return { node: identity.node, ...ended, otherNode: drain?.node };
}

async function attempt(
  config: AgentConfig,
  { identity, spec, isSpecLost }: LocalNode,
  request: RpcParams<AgentMethods, 'peer.requestDrain'>,
): Promise<DrainResult> {
  if (isSpecLost) return blocked(lostSpecText);
  const isManaged = identity !== undefined && spec !== undefined;
  const service = await observeService(config);
  const { kind } = service;
  if (!isManaged || spec.unwanted.includes(spec.node)) {
    if (['missing', 'masked', 'inactive', 'failed', 'conditionFailed'].includes(kind))
      return checkOtherEtcds(undefined);
    if (!isManaged && kind === 'unknown') return blocked('the state of etcd.service is unknown');
    if (!isManaged) return unmanaged(`etcd.service is ${kind}`);
  }
  const disabled =
    kind === 'active' && serviceManagerOf(config) === 'systemd' ? await disabledUnit() : undefined;
  if (disabled !== undefined)
    return blocked(
      `${disabled} is disabled, so it would not start after a reboot`,
      `systemctl enable ${disabled}`,
    );
  const result = await withAgent(config, identity, (agent) =>
    agent.call('peer.requestDrain', request, attemptMsMax),
  ).catch(unreachable);
  return result.kind === 'noMember' ? checkOtherEtcds('pid' in service ? service.pid : undefined) : result;
}

/**
 * Decides for a host without a managed member. No agent knows the cluster of any other etcd, so all of its hosts could
 * go down together.
 * @param removedPid the process of this node's removed member, if it still runs
 */
async function checkOtherEtcds(removedPid: number | undefined): Promise<DrainResult> {
  const other = (await runningEtcdServers()).find(({ pid }) => pid !== removedPid);
  if (other !== undefined) return unmanaged(`etcd is running with PID ${other.pid}`);
  const seesAllProcesses = await access('/proc/1/cmdline').then(
    () => true,
    () => false,
  );
  if (seesAllProcesses) return { kind: 'noMember' };
  return {
    ...blocked("/proc hides other users' processes, so etcd may be running", sudoCommand()),
    isFinal: true,
  };
}

function unmanaged(finding: string): DrainResult {
  const next =
    'adopt its cluster (see docs/guides/adopt.md); until then, reboot one host at a time without a drain, and check that all members are healthy before each';
  return { ...blocked(`${finding}, but the agent does not manage it`, next), isFinal: true };
}

function sudoCommand(): string {
  return `sudo etcd-agent ${process.argv.slice(2).map(shellQuote).join(' ')}`;
}

async function disabledUnit(): Promise<string | undefined> {
  for (const name of ['etcd.service', 'etcd-agent.service']) {
    const unit = await systemdServices({ name }).readUnit();
    if ('unitFileState' in unit && unit.unitFileState === 'disabled') return name;
  }
  return undefined;
}

async function readLocalNode(config: AgentConfig): Promise<LocalNode> {
  const store = new AgentStore(linuxFiles, agentPaths(config));
  try {
    const identity = await store.identity();
    const isSpecLost = (await store.retirement()) === undefined && (await hasLostSpec({ store }));
    return { identity, spec: await store.spec(), isSpecLost };
  } catch (error) {
    const isDenied = error instanceof FileError && error.code === 'EACCES';
    throw isDenied ? Object.assign(error, { next: sudoCommand() }) : error;
  }
}

async function withAgent<T>(
  { listen }: AgentConfig,
  identity: StoredIdentity,
  act: (agent: RpcClient<AgentMethods>) => Promise<T>,
): Promise<T> {
  const host = listenHost(listen);
  const address = host === '::' || host === '0.0.0.0' ? '127.0.0.1' : host;
  const agent = await connectToOwnAgent(address, listenPort(listen), identity);
  // Closing the connection also cancels an attempt that has timed out.
  return act(agent).finally(() => agent.close());
}

function unreachable(error: unknown): Extract<DrainResult, { kind: 'blocked' }> {
  if (!(error instanceof DialError || error instanceof LinkError || error instanceof Fault)) throw error;
  return blocked(`the agent on this host does not respond (${error.message})`, 'systemctl status etcd-agent');
}
