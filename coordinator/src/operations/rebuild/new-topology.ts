/** Reads and validates the topology of the new hosts. */

import { isDeepStrictEqual } from 'node:util';
import { describeDestination, type S3Destination } from '@etcd-agent/offsite/formats';
import { applyCommand } from '../../base/advice/apply-commands.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { storedCfsslFileName } from '../../cluster/record/open-cluster.js';
import { destinationDigest } from '../../store/state/backup-key.js';
import type { StateFiles } from '../../store/state/state-encryption.js';
import { changesMembers } from '../../store/topology/changes/change-rules.js';
import { preserveRetentionNotation } from '../../store/topology/changes/edit.js';
import { type ParsedTopology, readTopology, type Topology } from '../../store/topology/read.js';
import { planApply } from '../change/apply/plan/plan-apply.js';
import type { StoredCluster } from '../converge/inspect-hosts.js';
import type { PlannedApply } from '../converge/plan/plan-stages.js';

/** `apply` is omitted if the stored topology stays. */
export function previewTopology(
  file: string | undefined,
  stateFiles: StateFiles,
  { cluster, record }: StoredCluster,
): { readonly reading: Omit<ParsedTopology, 'sources'>; readonly apply?: PlannedApply } {
  const { topology: stored } = cluster;
  if (file === undefined) return { reading: { topology: stored, warnings: [] } };
  const edited = readTopology(file, (name) => stateFiles[`cfssl/${storedCfsslFileName(name)}`]);
  const reading = preserveRetentionNotation(stored, edited);
  const { topology: target } = reading;
  if (target.name !== stored.name)
    throw new Failure({
      exit: 'refused',
      what: `${file} describes cluster ${target.name}, but the lost cluster is ${stored.name}`,
      next: 'use the topology, the recovery file and the state directory of the same cluster',
    });
  // `apply` would replace the CAs, because no member exists yet.
  if (!isDeepStrictEqual(target.pkiSettings.own, stored.pkiSettings.own))
    throw new Failure({
      exit: 'refused',
      what: `${file} changes pki.etcdCa or pki.peerCa`,
      cause: "a rebuild keeps the CAs, so that the applications' certificates stay valid",
      next: `${coordinator()} topology   # shows the stored values`,
    });
  const request = { file, remove: [], noRestart: false, canary: undefined, restartsPending: false };
  const plan = planApply(request, { cluster, record, target, live: undefined });
  if (record !== undefined && changesMembers(plan.changes))
    throw new Failure({
      exit: 'refused',
      what: `${file} differs from the topology with which the new hosts were configured`,
      next: `restore the previous ${file}, or first run: ${applyCommand(file, '--no-converge')}; ${coordinator()} bootstrap --reset`,
    });
  return plan.changes.length === 0 ? { reading } : { reading, apply: { request, reading, plan } };
}

/** A cluster that is rebuilt from a copy of the bucket, as in a drill, must not read from or upload to the original. */
export function refuseOtherBucket({ snapshots }: Topology, source: S3Destination | undefined): void {
  const settings = snapshots?.s3;
  if (settings === undefined || source === undefined) return;
  if (destinationDigest(settings) === destinationDigest(source)) return;
  throw new Failure({
    exit: 'refused',
    what: 'the recovery file and the topology name different S3 destinations',
    where: [`recovery file: ${describeDestination(source)}`, `topology: ${describeDestination(settings)}`],
    next: 'pass -f with a topology whose snapshots.s3 matches the recovery file',
  });
}
