/** Assembles the agents' upload configuration, which includes the S3 credentials. */
import { type S3Settings, serializeUploadConfig, type UploadConfig } from '@etcd-agent/protocol';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { AgentSecret } from './agent-secrets.js';
import { bucketPrefixOwnerId, saveBucketPrefixOwnerId } from './claim-prefix.js';
import { readAgentS3Credentials, readS3Destination } from './s3-access.js';

export const s3UploadSecret: AgentSecret<UploadConfig> = {
  label: 'S3 credentials',
  settingsOf: ({ snapshots }) => snapshots?.s3,
  read: readUploadConfig,
  text: serializeUploadConfig,
  stored: async (link) => (await link.call('s3.status', {})).config,
  prepare: saveBucketPrefixOwnerId,
  send: (link, config) => link.call('s3.configure', { config }),
};

/** Throws Failure if a file is unusable or there is no key to encrypt to. `file` names the topology in the advice. */
export async function readUploadConfig(
  state: StateDir,
  settings: S3Settings,
  file = state.file('cluster.yaml'),
): Promise<UploadConfig> {
  const credentials = await readAgentS3Credentials(settings.credentialsFile);
  const { ca } = await readS3Destination(settings);
  const key = await readBackupKey(state);
  const recipients = [...new Set([...(key === undefined ? [] : [key.recipient]), ...settings.recipients])];
  if (recipients.length === 0)
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.s3 is set, but there is no key to encrypt the snapshots to',
      next: `${coordinator()} backup init --recovery-file recovery.txt -f ${shellQuote(file)}`,
    });
  return { settings, credentials, ...(ca && { ca }), recipients, owner: await bucketPrefixOwnerId(state) };
}
