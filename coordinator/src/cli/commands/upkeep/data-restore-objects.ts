/** `coordinator data restore --namespace NAME` and `--crd NAME`. */
import { EtcdError, kubernetes, pageBytesMax } from '@etcd-agent/etcd';
import { pinOption } from '../../../base/advice/coordinator.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { View } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { declined, runChange } from '../../../operations/runner/run-change.js';
import { withKeySource } from '../../../operations/upkeep/history/key-source.js';
import { openKeyClient } from '../../../operations/upkeep/keys/failover-key-client.js';
import { requestLimits } from '../../../operations/upkeep/keys/plan/restore-plan.js';
import { keyAccessFailure } from '../../../operations/upkeep/keys/restore-failures.js';
import { findDeletion, findTarget } from '../../../operations/upkeep/objects/find-deletion.js';
import { liveReader } from '../../../operations/upkeep/objects/live-reader.js';
import { type ObjectRequest, readObjects } from '../../../operations/upkeep/objects/read-objects.js';
import { RestoreObjectsChange } from '../../../operations/upkeep/objects/restore-objects.js';
import { withValueSpool } from '../../../operations/upkeep/objects/value-spool.js';
import type { Options } from '../../definitions/index.js';
import { objectPlanText, objectsView } from './objects-view.js';

type Flags = Options<'data restore'>;

export async function dataRestoreObjects(context: CommandContext, flags: Flags): Promise<View> {
  const named = validate(flags);
  const cluster = await openCluster(context.stateDir);
  const reach = await openKeyClient(context, pageBytesMax + requestLimits(cluster.topology.etcd).bytes);
  try {
    const target = await findTarget(liveReader(reach), named, flags.prefix ?? '');
    const isSourceChosen = (flags.from ?? flags.until ?? flags.revision) !== undefined;
    const revision = flags.deleted ? Number(flags.deleted.revision) : null;
    const deletion = isSourceChosen ? undefined : await findDeletion(context, cluster, target, revision);
    if (deletion !== undefined) pinOption('--deleted', deletion.range.revision);
    // The revision is read like a point in time, so that a compacted one is taken from the archive.
    const until = flags.revision
      ? ({ kind: 'revision', revision: Number(flags.revision), typed: flags.revision } as const)
      : flags.until;
    const options = { ...flags, until, revision: undefined, deleted: deletion?.range };
    const prefix = Buffer.from(kubernetes.prefixesOf(target.root).length > 1 ? '/' : target.root, 'latin1');
    return await withValueSpool(context.stateDir, (spool) =>
      withKeySource(context, options, prefix, (source) =>
        restore(context, { ...source, cluster, reach, spool, target, deletion }, flags),
      ),
    );
  } catch (error) {
    throw error instanceof EtcdError ? keyAccessFailure(error, 'cannot read the objects') : error;
  } finally {
    reach.close();
  }
}

async function restore(context: CommandContext, request: ObjectRequest, flags: Flags): Promise<View> {
  const selection = await context.progress.phase('Read the objects', (report) =>
    readObjects(request, report),
  );
  const show = (plan: kubernetes.RestorePlan): void =>
    context.terminal.show(objectPlanText(selection, plan, flags.keys));
  const change = new RestoreObjectsChange(context, selection, flags.dryRun ? undefined : show);
  const outcome = await runChange(context, change, { ...flags, preview: () => '' });
  if (outcome.kind === 'declined') throw declined();
  return objectsView(selection, outcome, flags.keys);
}

function validate(flags: Flags): Omit<kubernetes.Target, 'root'> {
  const { namespace, crd, all, overwrite, from, until, revision, deleted } = flags;
  const named = { kind: namespace === undefined ? 'crd' : 'namespace', name: namespace ?? crd! } as const;
  const expected = kubernetes.invalidNameReason(named);
  const what = [
    (all || (namespace !== undefined && crd !== undefined)) &&
      'specify only one of --namespace, --crd and --all',
    expected && `--${named.kind} expects ${expected}`,
    overwrite && `--${named.kind} always keeps live objects, and cannot be combined with --overwrite`,
    [from ?? until, revision, deleted].filter(Boolean).length > 1 &&
      `with --${named.kind}, --deleted and --revision cannot be combined with another source`,
  ].find((each) => typeof each === 'string');
  if (what !== undefined) throw new Failure({ exit: 'usage', what });
  return named;
}
