/** Reads the agent's state files one by one, so that a damaged file does not hide the others. */
import { FileError, linuxFiles } from '@etcd-agent/platform';
import type { DataDirView, JoinToken, MemberSpec } from '@etcd-agent/protocol';
import { certificateViews } from '../../certificates/node-keys.js';
import { type AgentConfig, agentPaths } from '../../host/config.js';
import { runningAgent } from '../../host/state/agent-lock.js';
import { HealStore } from '../../host/state/heal-store.js';
import { hasLostSpec } from '../../host/state/lost-spec.js';
import { type Retirement, retiredMember } from '../../host/state/retirement.js';
import { StateError } from '../../host/state/state-file.js';
import { AgentStore, type StoredIdentity } from '../../host/state/store.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { classifyDataDir } from '../../member/data/data-dir.js';
import { checkStateFiles } from '../../report/state-files/check-state-files.js';

export interface StoredState {
  readonly agentPid: number | undefined;
  readonly identity: StoredIdentity | undefined;
  readonly token: JoinToken | undefined;
  readonly spec: MemberSpec | undefined;
  readonly retirement: Retirement | undefined;
  readonly isSpecLost: boolean;
  readonly dataDir: DataDirView | undefined;
  /** One error for each file that is damaged or unreadable. */
  readonly errors: readonly (StateError | FileError)[];
}

/** Throws only if the state directory itself is inaccessible. */
export async function readState(config: AgentConfig): Promise<StoredState> {
  const paths = agentPaths(config);
  const store = new AgentStore(linuxFiles, paths);
  const heal = new HealStore(linuxFiles, paths);
  const holder = await runningAgent(paths).catch((error: unknown) => {
    const isDenied = error instanceof FileError && error.code === 'EACCES';
    throw isDenied ? Object.assign(error, { next: 'sudo etcd-agent status' }) : error;
  });
  const errors = new Map<string, StateError | FileError>();
  const orUndefined = <T>(reading: Promise<T>): Promise<T | undefined> =>
    reading.catch((error: unknown) => {
      if (!(error instanceof StateError || error instanceof FileError)) throw error;
      errors.set(error.path, error);
      return undefined;
    });
  const identity = await orUndefined(store.identity());
  const token = await orUndefined(store.joinToken());
  const stored = await orUndefined(store.spec());
  const record = await orUndefined(store.dataDirRecord());
  for (const error of await checkStateFiles({ files: linuxFiles, paths })) errors.set(error.path, error);
  const effective = await orUndefined(effectiveSpec({ store, heal }));
  const retirement = await orUndefined(store.retirement());
  // The report omits all certificates if one is unreadable, which would hide an expiry.
  if (retirement === undefined)
    await certificateViews({ files: linuxFiles, paths, store }).catch((error: unknown) => {
      if (error instanceof FileError) errors.set(error.path, error);
    });
  const owner = retirement === undefined ? effective : retiredMember(retirement);
  return {
    agentPid: holder?.pid,
    identity,
    token,
    spec: effective ?? stored,
    retirement,
    isSpecLost: retirement === undefined && (await orUndefined(hasLostSpec({ store }))) === true,
    // Without the current member ID, the WAL of a repaired member would be reported as foreign.
    dataDir: owner && (await orUndefined(classifyDataDir(linuxFiles, owner.etcd, { record, spec: owner }))),
    errors: [...errors.values()],
  };
}
