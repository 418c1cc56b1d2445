/** Replaces the files that the topology names on the coordinator host, which no state backup contains. */

import { existsSync } from 'node:fs';
import { access, constants, mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { suggestedApplyCommand } from '../../base/advice/apply-commands.js';
import { rerunAdvice } from '../../base/advice/retry.js';
import { type Warning, warning } from '../../base/advice/warning.js';
import { Failure } from '../../base/failure.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { readSmallFile } from '../../cluster/secrets/referenced-files.js';
import { readDecryptionKeys } from '../backup/snapshots/sources/decryption-keys.js';
import { checkEtcdFile, type VerifiedEtcdFile } from '../install-etcd/etcd-file.js';
import { missingCoordinatorFiles } from '../recovery/lost-hosts/rebuild-change.js';
import type { LostClusterFacts, ReplacementFile } from './plan/plan-rebuild.js';
import type { RebuildRequest } from './request.js';

/** Throws Failure if the cluster cannot start without a missing file. Files for backups and alerts only cause warnings. */
export async function observeLostFiles(
  cluster: Cluster,
  request: RebuildRequest,
): Promise<Pick<LostClusterFacts, 'files' | 'etcdFile' | 'warnings'>> {
  const available = await replacements(cluster, request);
  const files = new Set<ReplacementFile>();
  const warnings: Warning[] = [];
  for (const { key, path } of missingCoordinatorFiles(cluster)) {
    if (key.startsWith('pki.'))
      throw new Failure({
        exit: 'refused',
        what: `${path} (${key}) does not exist on this host`,
        next: `install the signer, then ${rerunAdvice}`,
      });
    const replacement = available.find((each) => each.path === path);
    if (replacement !== undefined && (await canCreate(path))) files.add(replacement);
    else warnings.push(warning('emergency', describeMissingFile({ key, path })));
  }
  return { files: [...files], warnings, etcdFile: await findEtcdFile(cluster, request.file) };
}

export function describeMissingFile({ key, path }: { readonly key: string; readonly path: string }): string {
  return `${path} (${key}) does not exist on this host; ${key.startsWith('webhook.') ? 'alerts' : 'backups'} fail until you create it and run ${suggestedApplyCommand()}`;
}

/** Never overwrites a file. */
export async function recreateLostFile({ path, text }: ReplacementFile): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  if (!existsSync(path)) await linuxFiles.writeAtomic(path, text(), { mode: 0o600 });
}

async function replacements(
  { topology }: Cluster,
  { recoveryFile, credentialsFile }: RebuildRequest,
): Promise<ReplacementFile[]> {
  const settings = topology.snapshots?.s3;
  if (settings === undefined) return [];
  const files: ReplacementFile[] = [];
  if (credentialsFile !== undefined) {
    const credentials = await readSmallFile(credentialsFile, 'S3 credentials file');
    // Agents that had their own, restricted credentials never receive the operator's.
    const path = settings.stateCredentialsFile ?? settings.credentialsFile;
    const use = path === settings.credentialsFile ? '; the agents receive these credentials' : '';
    files.push({ path, description: `${credentialsFile}${use}`, text: () => credentials });
  }
  const { destination } = await readDecryptionKeys(recoveryFile, 'the backup');
  const ca = destination?.endpoint === settings.endpoint ? destination.ca : undefined;
  if (settings.caFile !== undefined && ca !== undefined)
    files.push({ path: settings.caFile, description: 'the S3 CA in the recovery file', text: () => ca });
  return files;
}

async function canCreate(path: string): Promise<boolean> {
  const parent = dirname(path);
  if (!existsSync(parent)) return canCreate(parent);
  return access(parent, constants.W_OK).then(
    () => true,
    () => false,
  );
}

/** Without a topology file, a relative path starts at the working directory. */
async function findEtcdFile(
  { state, topology }: Cluster,
  topologyFile = 'cluster.yaml',
): Promise<VerifiedEtcdFile | undefined> {
  const { install } = topology.etcd;
  if (install?.from !== 'file' || existsSync(state.file('etcd', install.sha256))) return undefined;
  return checkEtcdFile(topologyFile, install).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    const advice = {
      cause: 'backups do not contain the etcd archive',
      next: `put the archive with SHA-256 ${install.sha256} at that path, then ${rerunAdvice}`,
    };
    throw new Failure({ ...error.parts, ...advice }, { cause: error });
  });
}
