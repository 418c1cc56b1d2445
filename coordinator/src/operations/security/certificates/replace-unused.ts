/** Replaces CAs before the first bootstrap. No member trusts them yet, so no rotation is needed. */
import { isDeepStrictEqual } from 'node:util';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { initialAuthority } from '../../../store/ca/authority.js';
import { readAuthority, saveAuthority, toStoredAuthority } from '../../../store/ca/signing-authority.js';
import type { StateDraft } from '../../../store/state/state-dir.js';
import type { Topology } from '../../../store/topology/read.js';
import {
  chainRejectedFailure,
  currentTrustedRoots,
  findChainVerificationError,
  userSuppliedCaProblems,
} from './rehearse-locally.js';

/**
 * Returns an in-memory copy of the state directory in which the CAs are replaced by those in `target`. The previous CAs
 * are kept as backups. Throws Failure if a new CA is unusable.
 */
export async function replaceUnusedAuthorities(
  { state, topology }: Cluster,
  target: Topology,
): Promise<StateDraft> {
  const draft = state.draft();
  const now = new Date();
  const changed = (['etcd', 'peer'] as const).filter(
    (name) => !isDeepStrictEqual(topology.pkiSettings.own?.[name], target.pkiSettings.own?.[name]),
  );
  if (changed.length === 0) return draft;
  for (const name of changed) {
    const previous = toStoredAuthority(await readAuthority(draft, name, now, true));
    await draft.writeJson(previous, 'ca', `unused-${name}-${now.getTime()}.json`);
    await saveAuthority(draft, name, await initialAuthority(draft, name, target.pkiSettings, now), '');
  }
  const why = await findChainVerificationError(
    { state: draft, topology: target },
    await currentTrustedRoots(draft),
  );
  if (why !== undefined) throw chainRejectedFailure([why, ...userSuppliedCaProblems(target)]);
  return draft;
}
