/** Assembles the agents' upload configuration, which includes the S3 credentials. */
import { type S3Settings, type UploadConfig, uploadConfigText } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { shellWord } from '../../base/advice/shell-word.js';
import { Failure } from '../../base/failure.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { AgentSecret } from './agent-secrets.js';
import { ownerId, saveOwnerId } from './claim-prefix.js';
import { readAgentCredentials, readDestination } from './s3-access.js';

export const uploadSecret: AgentSecret<UploadConfig> = {
  label: 'S3 credentials',
  settingsOf: ({ snapshots }) => snapshots?.s3,
  read: readUploadConfig,
  text: uploadConfigText,
  stored: async (link) => (await link.call('s3.status', {})).config,
  prepare: saveOwnerId,
  send: (link, config) => link.call('s3.configure', { config }),
};

/** Throws Failure if a file is unusable or there is no key to encrypt to. `file` names the topology in the advice. */
export async function readUploadConfig(
  state: StateDir,
  settings: S3Settings,
  file = state.file('cluster.yaml'),
): Promise<UploadConfig> {
  const credentials = await readAgentCredentials(settings.credentialsFile);
  const { ca } = await readDestination(settings);
  const key = await readBackupKey(state);
  const recipients = [...new Set([...(key === undefined ? [] : [key.recipient]), ...settings.recipients])];
  if (recipients.length === 0)
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.s3 is set, but there is no key to encrypt the snapshots to',
      next: `${coordinator()} backup init --recovery-file recovery.txt -f ${shellWord(file)}`,
    });
  return { settings, credentials, ...(ca && { ca }), recipients, owner: await ownerId(state) };
}
