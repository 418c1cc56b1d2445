/** Finds out whether a snapshot is wrong or damaged. An unknown verdict blocks nothing. */

import { checkDatabase, type ZeroedRecord, zeroedWarnings } from '@etcd-agent/etcd';
import {
  type AgentMethods,
  describeDefect,
  type RpcResult,
  rpcLimits,
  type SnapshotDefect,
  type StoredSnapshot,
} from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import { runOnAgent } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { DamagedSnapshotFailure, readSnapshot } from './snapshot-file.js';

export type Defect = Pick<SnapshotDefect, 'kind' | 'reason'>;
export type MarkedSnapshot = StoredSnapshot & { readonly defect: SnapshotDefect | null };
type MarkedList = Omit<RpcResult<AgentMethods, 'snapshot.list'>, 'snapshots'> & {
  readonly snapshots: readonly MarkedSnapshot[];
  /** The names of the files that `snapshots` omits. */
  readonly withoutMetadata: readonly string[];
};

/** Like `snapshot.list`, with each snapshot's defect. */
export async function listMarkedSnapshots(link: NodeLink): Promise<MarkedList> {
  const [listed, { defects }, { names }] = await Promise.all([
    link.call('snapshot.list', {}),
    link.call('snapshot.defects', {}),
    link.call('snapshot.withoutMetadata', {}),
  ]);
  const snapshots = listed.snapshots.map((each) => ({ ...each, defect: defects[each.name] ?? null }));
  return { ...listed, snapshots, withoutMetadata: names };
}

export function noMetadataText(directory: string): string {
  return `its metadata is damaged or missing; to use it, copy it from ${directory} and specify the copy`;
}

export interface DatabaseFindings {
  readonly defect: Defect | undefined;
  /** Signs of damage that are not certain. They block nothing, but the operator must see them. */
  readonly warnings: readonly string[];
}

/** @param settle selects the values with a zeroed block that deserve a warning */
export async function checkDatabaseInFile(
  path: string,
  settle = async (found: readonly ZeroedRecord[]) => found,
): Promise<DatabaseFindings> {
  const verdict = await readSnapshot(path, checkDatabase);
  if (verdict.kind !== 'sound')
    return { defect: verdict.kind === 'damaged' ? verdict : undefined, warnings: [] };
  const zeroed = verdict.zeroed === undefined ? [] : await settle(verdict.zeroed.records);
  return {
    defect: undefined,
    warnings: [...verdict.warnings, ...zeroedWarnings(zeroed)].map(describeWarning),
  };
}

/** The agent records what it finds. */
export async function checkDatabaseOnHost(
  link: NodeLink,
  { sha256 }: StoredSnapshot,
): Promise<DatabaseFindings> {
  // For 0.6.0: its agent sends the warnings only on request. Drop `withWarnings` and the default with that release.
  const { defect, warnings = [] } = await runOnAgent(link, () =>
    link.call('snapshot.check', { sha256, withWarnings: true }, rpcLimits.dataRequestMsMax),
  );
  return { defect: defect ?? undefined, warnings: warnings.map(describeWarning) };
}

function describeWarning(sign: string): string {
  return `the database may be damaged: ${sign}`;
}

/** The lines to print if a command uses the snapshot despite the findings. */
export function formatFindings(
  name: string,
  { defect, warnings = [] }: Partial<DatabaseFindings>,
): Warning[] {
  return [
    ...(defect === undefined ? [] : [warning('existing', `${name} ${describeDefect(defect)}`)]),
    ...warnings.map((sign) => warning('unknown', `${name}: ${sign}`)),
  ];
}

/** Fails a verification if there is any defect. */
export function requireNoDefect(name: string, defect: Defect | undefined): void {
  if (defect === undefined) return;
  const what = `${name} ${describeDefect(defect)}`;
  throw new DamagedSnapshotFailure({ exit: 'failed', what, ...refusalAdvice.snapshotDamaged() });
}

/**
 * Refuses to restore a damaged database.
 * @param override a command that restores it anyway
 */
export function refuseDamagedDatabase(
  { name, defect }: { readonly name: string; readonly defect: Defect | undefined },
  override: string,
  alternative: string = refusalAdvice.snapshotDamaged().next,
): void {
  if (defect?.kind !== 'damaged') return;
  throw new DamagedSnapshotFailure({
    exit: 'refused',
    what: `${name} ${describeDefect(defect)}`,
    cause: "the member's database was already damaged when it was copied, so keys may be missing or outdated",
    next: `${alternative}\n${override}   # restores it anyway, if it is your only copy`,
  });
}

/** Like `refuseDamagedDatabase`, for a snapshot that a host has just created from its member's data. */
export async function refuseDamagedMember(
  link: NodeLink,
  snapshot: StoredSnapshot,
  alternative?: string,
): Promise<void> {
  const name = `${link.nodeAddress.name}:${snapshot.name}`;
  const { defect } = await checkDatabaseOnHost(link, snapshot);
  refuseDamagedDatabase({ name, defect }, `${coordinator()} restore ${name} --skip-hash-check`, alternative);
}
