/** `coordinator data restore --objects`, `--namespace NAME` and `--crd NAME`. */
import { EtcdError, kubernetes, pageBytesMax } from '@etcd-agent/etcd';
import { pinRerunOption } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { withKeyRestoreSource } from '../../../operations/data/history/key-source.js';
import { openKeyClient } from '../../../operations/data/keys/failover-key-client.js';
import { etcdRequestLimits } from '../../../operations/data/keys/plan/restore-plan.js';
import { keyAccessFailure } from '../../../operations/data/keys/restore-failures.js';
import { formatRevisionRange, type RevisionRange } from '../../../operations/data/keys/restore-request.js';
import {
  findObjectDeletion,
  findTargetObject,
  listDeletionsAdvice,
} from '../../../operations/data/objects/find-deletion.js';
import { createLiveObjectReader } from '../../../operations/data/objects/live-reader.js';
import { readDeletedObjects } from '../../../operations/data/objects/read-deleted.js';
import {
  type ObjectSelection,
  readKubernetesObjects,
} from '../../../operations/data/objects/read-objects.js';
import { RestoreObjectsChange } from '../../../operations/data/objects/restore-objects.js';
import { withValueSpool } from '../../../operations/data/objects/value-spool.js';
import { declinedFailure, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { objectRestorePlanText, objectRestoreView } from './objects-view.js';

type Flags = CliOptions<'data restore'>;

export async function dataRestoreObjects(context: CommandContext, flags: Flags): Promise<CommandView> {
  const named = flags.objects ? validateDeleted(flags) : validate(flags);
  const cluster = await openCluster(context.stateDir);
  const keyClient = await openKeyClient(
    context,
    pageBytesMax + etcdRequestLimits(cluster.topology.etcd).bytes,
  );
  try {
    const target = await findTargetObject(createLiveObjectReader(keyClient), named, flags.prefix ?? '');
    if (target.kind === 'objects')
      return await withValueSpool(context.stateDir, async (spool) => {
        const request = { ...target, cluster, keyClient, spool, from: flags.from, only: flags.only };
        const selection = await readDeletedObjects(context, request);
        // The advice for an object that exists again deletes it, which would change the latest deletion.
        pinRerunOption('--deleted', formatRevisionRange(selection.deleted));
        return restore(context, selection, flags);
      });
    const isSourceChosen = (flags.from ?? flags.until ?? flags.revision) !== undefined;
    const revision = flags.deleted ? Number(flags.deleted.revision) : null;
    const deletion = isSourceChosen
      ? undefined
      : await findObjectDeletion(context, cluster, target, revision);
    if (deletion !== undefined) pinRerunOption('--deleted', deletion.range.revision);
    // The revision is read like a point in time, so that a compacted one is taken from the archive.
    const until = flags.revision
      ? ({ kind: 'revision', revision: Number(flags.revision), typed: flags.revision } as const)
      : flags.until;
    const options = { ...flags, until, revision: undefined, deleted: deletion?.range };
    const prefix = Buffer.from(
      kubernetes.registryPrefixesOf(target.root).length > 1 ? '/' : target.root,
      'latin1',
    );
    return await withValueSpool(context.stateDir, (spool) =>
      withKeyRestoreSource(context, options, { prefix, objectsOf: target }, async (source) => {
        const request = { ...source, cluster, keyClient, spool, target, deletion };
        const selection = await context.progress.phase('Read the objects', (report) =>
          readKubernetesObjects(request, report),
        );
        return restore(context, selection, flags);
      }),
    );
  } catch (error) {
    throw error instanceof EtcdError ? keyAccessFailure(error, 'cannot read the objects') : error;
  } finally {
    keyClient.close();
  }
}

async function restore(
  context: CommandContext,
  selection: ObjectSelection,
  flags: Flags,
): Promise<CommandView> {
  const show = (plan: kubernetes.RestorePlan): void =>
    context.terminal.show(objectRestorePlanText(selection, plan, flags.keys));
  const change = new RestoreObjectsChange(context, selection, flags.dryRun ? undefined : show);
  const outcome = await runChange(context, change, { ...flags, preview: () => '' });
  if (outcome.kind === 'declined') throw declinedFailure();
  const view = objectRestoreView(selection, outcome, flags.keys);
  return selection.unavailable?.length && !flags.dryRun
    ? { ...view, exit: view.exit === 'interrupted' ? view.exit : 'failed' }
    : view;
}

function validateDeleted(flags: Flags): {
  kind: 'objects';
  name: string;
  deleted: RevisionRange | undefined;
} {
  const { deleted, only, all, overwrite, namespace, crd, until, revision, recoveryFile } = flags;
  if (
    (deleted === undefined && only.length === 0) ||
    all ||
    overwrite ||
    (namespace ?? crd ?? until ?? revision ?? recoveryFile) !== undefined
  )
    throw new Failure({
      exit: 'usage',
      what: '--objects requires --only or --deleted, and accepts no other selection than --from',
      next: listDeletionsAdvice('/registry/'),
    });
  // A name that cannot match would cost a search of the whole archive.
  const malformed = only.find((name) => !/^\/?[^/]+(\/[^/]+)+$/.test(name));
  if (malformed !== undefined)
    throw new Failure({
      exit: 'usage',
      what: `--only expects KIND/[NAMESPACE/]NAME, such as deployment/blog/web, but got ${JSON.stringify(malformed)}`,
    });
  return { kind: 'objects', name: '', deleted };
}

function validate(flags: Flags): Omit<kubernetes.CascadeTarget, 'root'> {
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
