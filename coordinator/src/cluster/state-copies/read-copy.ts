/** Reads a copy of the state, so that `plan-sync.ts` can compare it with the state directory. */
import { ignoreErrors } from '@etcd-agent/platform';
import type { StateVersion } from '@etcd-agent/protocol';
import { Failure } from '../../base/failure.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import type { FoundCopy, StateCopy } from '../../store/state/plan/plan-sync.js';
import { historyOf, includesVersion } from '../../store/state/plan/state-history.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { decryptStateFiles, type StateFiles } from '../../store/state/state-encryption.js';
import { onlyStateFiles, readDigestedFiles } from '../../store/state/state-files.js';
import type { NodeLink } from '../link/dial-node.js';
import { readJoinToken } from '../link/join-tokens.js';
import { type Cluster, readClusterRecord } from '../record/open-cluster.js';
import { checkStateFiles } from '../state-check/check-state.js';

export interface AgentStateCopy extends FoundCopy {
  /** The version under which the agent stores the copy. It is not authenticated. */
  readonly label: StateVersion | null;
}

export const copyCallMsMax = 10_000;

/** Fetches the copy only if the state directory does not know its version. */
export async function readAgentCopy(link: NodeLink, state: StateDir): Promise<AgentStateCopy> {
  const { version: label } = await link.call('stateCopy.describe', {}, copyCallMsMax);
  const found = (copy: StateCopy) => ({ holder: link.nodeAddress.name, label, copy });
  // A command in this directory records a version before sending it, so this order never mistakes it for another's.
  if (label !== null && includesVersion(historyOf(await readDigestedFiles(state)), label))
    return found({ kind: 'known', version: label });
  const { text } = await link.call('stateCopy.read', {}, copyCallMsMax);
  if (text === null) return found({ kind: 'none' });
  const files = await decryptCopy(text, state);
  if (files !== undefined) return found({ kind: 'decrypted', files, text });
  // An agent has no label for a file that differs from the one that it received.
  return found(label === null ? { kind: 'none' } : { kind: 'unreadable', version: label, text });
}

/** The agents usually hold the same text, and each decryption derives a key for half a second. */
let lastDecryption: { text: string; passphrase: string; files: Promise<StateFiles | undefined> } | undefined;

/** Returns undefined unless the key of `state` opens the text, and the content is intact and has that key. */
export async function decryptCopy(text: string, state: StateDir): Promise<StateFiles | undefined> {
  const passphrase = (await readBackupKey(state))?.passphrase;
  if (passphrase === undefined) return undefined;
  if (lastDecryption?.text !== text || lastDecryption.passphrase !== passphrase)
    lastDecryption = { text, passphrase, files: decryptIntact(text, passphrase) };
  return lastDecryption.files;
}

async function decryptIntact(text: string, passphrase: string): Promise<StateFiles | undefined> {
  const files = await decryptStateFiles(text, passphrase, 'the copy').catch(ignoreErrors(Failure));
  if (files === undefined || (await checkStateFiles(files)).length > 0) return undefined;
  const key = JSON.parse(files['backup-key.json'] ?? '{}') as { passphrase?: string };
  return key.passphrase === passphrase ? onlyStateFiles(files) : undefined;
}

/** The host of a removed member, or of a node that awaits enrolment, is usually gone. */
export async function absentNodes({ state, nodeAddresses }: Cluster): Promise<string[]> {
  const nodes = [...((await readClusterRecord(state))?.unwanted ?? [])];
  for (const { name } of nodeAddresses)
    if ((await readJoinToken(state, name)) !== undefined) nodes.push(name);
  return nodes;
}
