/** Tests an S3 destination from every agent, and the state credentials from the coordinator, before either is used. */

import type { Bucket } from '@etcd-agent/offsite';
import { isOffsiteError, stateBackupPrefix } from '@etcd-agent/offsite/formats';
import type { S3DestinationCheck, S3Settings, UploadConfig } from '@etcd-agent/protocol';
import type { Warning } from '../../base/advice/warning.js';
import { Failure } from '../../base/failure.js';
import { queryAgents } from '../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { claimBucketPrefix } from '../../cluster/secrets/claim-prefix.js';
import { readS3Credentials, readS3Destination } from '../../cluster/secrets/s3-access.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { Topology } from '../../store/topology/read.js';
import { evaluateDestinationChecks } from './plan/evaluate-destination.js';

/** Longer than the agent's own limit for a check. */
const checkMsMax = 120_000;
const limits = { idleMs: 10_000, requestMs: 15_000, attempts: 2 } as const;

/** Returns warnings, or throws Failure if uploads would fail. Writes only small probe objects. */
export async function checkBackupDestination(
  state: StateDir,
  { name: cluster, snapshots }: Pick<Topology, 'name' | 'snapshots'>,
  config: UploadConfig,
  links: readonly NodeLink[],
): Promise<Warning[]> {
  const request = { config, ...(snapshots?.continuous && { log: true as const }) };
  const backsUpState = (await readBackupKey(state)) !== undefined;
  const [{ responded, unreachable }, own] = await Promise.all([
    queryAgents({ links, failures: [] }, (link) => link.call('s3.check', request, checkMsMax)),
    backsUpState ? checkFromCoordinator(cluster, config) : undefined,
  ]);
  if (unreachable[0] !== undefined) throw unreachable[0].failure;
  return evaluateDestinationChecks(
    responded.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, check: value })),
    own,
  );
}

/** Claims the prefix right away instead of at the first upload. The agents try again if this fails. */
export async function claimBackupDestination(
  state: StateDir,
  cluster: string,
  settings: S3Settings,
): Promise<void> {
  try {
    await claimBucketPrefix(state, await coordinatorBucket(settings), cluster);
  } catch (error) {
    if (!isOffsiteError(error) && !(error instanceof Failure)) throw error;
  }
}

async function checkFromCoordinator(
  cluster: string,
  { settings, owner }: UploadConfig,
): Promise<S3DestinationCheck> {
  const { foreignOwnerProblem, probeBucket, readOwnership } = await import('@etcd-agent/offsite');
  const bucket = await coordinatorBucket(settings);
  try {
    if ((await readOwnership(bucket, cluster, owner)) === 'foreign')
      return { kind: 'failed', problem: foreignOwnerProblem(bucket.destination, cluster) };
    return {
      kind: 'writable',
      ...(await probeBucket(bucket, cluster, 'coordinator', stateBackupPrefix(bucket.destination, cluster))),
    };
  } catch (error) {
    if (!isOffsiteError(error)) throw error;
    return {
      kind: 'failed',
      problem: { kind: error.kind, message: error.message, likelyCause: error.likelyCause },
    };
  }
}

async function coordinatorBucket(settings: S3Settings): Promise<Bucket> {
  const credentials = await readS3Credentials(settings.stateCredentialsFile ?? settings.credentialsFile);
  const offsite = await import('@etcd-agent/offsite');
  return new offsite.Bucket(await readS3Destination(settings), credentials, limits);
}
