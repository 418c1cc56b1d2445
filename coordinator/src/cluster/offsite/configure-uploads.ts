/** Sends the agents their upload configuration, which includes the S3 credentials and so cannot be part of a spec. */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type S3Settings, type UploadConfig, uploadConfigText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { TopologyFile } from '../../store/topology/schema.js';
import type { NodeLink } from '../link/dial-node.js';
import { ownerId, saveOwnerId } from './claim-prefix.js';
import { readCredentials, readDestination } from './s3-access.js';

interface Source {
  readonly state: StateDir;
  readonly topology: Pick<TopologyFile, 'snapshots'>;
}

/** Throws Failure if a file is unusable or there is no key to encrypt to. `file` names the topology in the advice. */
export async function readUploadConfig(
  state: StateDir,
  settings: S3Settings,
  file = state.file('cluster.yaml'),
): Promise<UploadConfig> {
  const credentials = await readCredentials(settings.credentialsFile);
  const { ca } = await readDestination(settings);
  const key = await readBackupKey(state);
  const recipients = [...new Set([...(key === undefined ? [] : [key.recipient]), ...settings.recipients])];
  if (recipients.length === 0)
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.s3 is set, but there is no key to encrypt the snapshots to',
      ...refusals.noUploadRecipient({ file }),
    });
  return { settings, credentials, ...(ca && { ca }), recipients, owner: await ownerId(state) };
}

/** Returns the digest that an agent with this configuration reports. */
export function uploadConfigDigest(config: UploadConfig): string {
  return createHash('sha256').update(uploadConfigText(config)).digest('hex');
}

/** Returns the agents that do not have exactly this configuration, including those too old to have any. */
export function outdatedAgents(config: UploadConfig, links: readonly NodeLink[]): Promise<NodeLink[]> {
  const sha256 = uploadConfigDigest(config);
  return agentsWhere(links, (stored) => stored?.sha256 !== sha256);
}

/**
 * Sends the current configuration to the agents, which must already have their specs. Does nothing without
 * `snapshots.s3`, because an agent deletes its credentials when its spec loses the destination.
 */
export async function configureUploads(
  { state, topology }: Source,
  links: readonly NodeLink[],
): Promise<void> {
  const settings = topology.snapshots?.s3;
  if (settings === undefined || links.length === 0) return;
  const config = await readUploadConfig(state, settings);
  await saveOwnerId(state);
  await Promise.all(links.map((link) => link.call('s3.configure', { config })));
}

/**
 * Configures the agents that have never received the topology's destination, such as a new host or one that missed an
 * `apply`. Never rejects, because a backup setting must not block a repair; `status` reports an agent that was missed.
 */
export async function configureMissingUploads(source: Source, links: readonly NodeLink[]): Promise<void> {
  const settings = source.topology.snapshots?.s3;
  if (settings === undefined) return;
  const missing = await agentsWhere(links, (stored) => !isDeepStrictEqual(stored?.settings, settings));
  await configureUploads(source, missing).catch(() => {});
}

async function agentsWhere(
  links: readonly NodeLink[],
  matches: (stored: { readonly sha256: string; readonly settings: S3Settings } | undefined) => boolean,
): Promise<NodeLink[]> {
  const statuses = await Promise.all(links.map((link) => link.call('s3.status', {}).catch(() => undefined)));
  return links.filter((_, at) => matches(statuses[at]?.config ?? undefined));
}
