/** Asks before the agents' newer copies are replaced, and keeps those copies in the state directory. */
import { ignoreErrors } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { withAgent } from '../../../cluster/agents/query-agents.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { decryptStateFiles } from '../../../store/state/state-encryption.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { promptForConfirmation } from '../../runner/confirm.js';
import { declinedFailure } from '../../runner/run-change.js';

const directory = 'discarded';

/** Throws Failure unless the operator agrees. */
export async function setNewerCopiesAside(
  { terminal }: CommandContext,
  cluster: Cluster,
  nodes: readonly NodeAddress[],
  yes: boolean,
): Promise<void> {
  const { state } = cluster;
  const { passphrase } = (await readBackupKey(state))!;
  const texts = new Map<string, string>();
  for (const node of nodes) {
    const { text } = await withAgent(cluster, node, (link) => link.call('stateCopy.read', {}));
    if (text === null) continue;
    texts.set(node.name, text);
    const files = await decryptStateFiles(text, passphrase, node.name).catch(ignoreErrors(Failure));
    if (files === undefined)
      terminal.show(
        `warning: the copy on ${node.name} needs another recovery file; if the key was rotated, this brings the previous key back`,
      );
  }
  const question = `The copies on ${[...texts.keys()].join(', ')} may have CA keys and certificates that ${state.path} lacks, and that it could not revoke. Replace them?`;
  if (!yes && !(await promptForConfirmation({ question }, terminal))) throw declinedFailure();
  await state.makeDirectory(directory);
  const time = new Date().toISOString().replace(/[:.]/g, '');
  for (const [node, text] of texts) await state.write(text, directory, `${node}-${time}.state`);
  terminal.show(`the replaced copies are kept in ${state.file(directory)}`);
}
