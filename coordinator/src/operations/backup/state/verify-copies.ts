/** Fetches the agents' copies of the state, and checks that a recovery file opens them. */
import { ignoreErrors } from '@etcd-agent/platform';
import { Failure } from '../../../base/failure.js';
import { ignoreRemovedNodeFailures, queryAgents, withAgents } from '../../../cluster/agents/query-agents.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { stateDigest } from '../../../store/state/state-digest.js';
import { decryptStateFiles } from '../../../store/state/state-encryption.js';
import { readDigestedFiles } from '../../../store/state/state-files.js';
import { enrolledAgents } from './send-copies.js';

export interface VerifiedCopy {
  readonly node: string;
  /** Null if the copy decrypts to the current state. */
  readonly problem: string | null;
}

export async function verifyStateCopies(cluster: Cluster, passphrase: string): Promise<VerifiedCopy[]> {
  const digest = stateDigest(await readDigestedFiles(cluster.state));
  const record = (await readClusterRecord(cluster.state)) ?? { unwanted: [] };
  const { responded, unreachable } = await withAgents(
    cluster,
    await enrolledAgents(cluster),
    (connections) =>
      queryAgents(ignoreRemovedNodeFailures(connections, record), (link) => link.call('stateCopy.read', {})),
    true,
  );
  // The copies are usually identical, and each decryption derives a key.
  const problems = new Map<string | null, string | null>();
  for (const { value } of responded)
    if (!problems.has(value.text))
      problems.set(value.text, await findProblem(value.text, passphrase, digest));
  return [
    ...responded.map(({ nodeAddress, value }) => ({
      node: nodeAddress.name,
      problem: problems.get(value.text) ?? null,
    })),
    ...unreachable.map(({ nodeAddress, failure }) => ({
      node: nodeAddress.name,
      problem: failure.parts.what,
    })),
  ];
}

async function findProblem(text: string | null, passphrase: string, digest: string): Promise<string | null> {
  if (text === null) return 'the agent has no copy';
  const files = await decryptStateFiles(text, passphrase, 'the copy').catch(ignoreErrors(Failure));
  if (files === undefined) return 'the copy is damaged, or needs another recovery file';
  return stateDigest(files) === digest ? null : 'the copy differs from the state directory';
}
