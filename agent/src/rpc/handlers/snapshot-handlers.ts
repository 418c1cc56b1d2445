/** RPC handlers for the snapshots stored on this host, and for their upload to S3-compatible storage. */

import { FileError } from '@etcd-agent/platform';
import {
  type AgentMethods,
  clusterFromSnapshotName,
  type DiskBudgetView,
  Fault,
  type RpcHandlers,
  type StoredSnapshot,
  storedSnapshotsMax,
} from '@etcd-agent/protocol';
import { testSnapshotDirectory } from '../../backup/directory/test-directory.js';
import { refuseDuringOperation } from '../../backup/restore/operation-spec.js';
import type { Snapshots } from '../../backup/snapshots/snapshots.js';
import { readDiskCapacity, readDiskUsage } from '../../backup/space/file-systems.js';
import { pullSnapshot } from '../../backup/transfer/pull-snapshot.js';
import { uploadWorkerConfig } from '../../backup/uploads/credentials.js';
import { runUploadJob } from '../../backup/uploads/job.js';
import { resolveBinarySelector } from '../../member/install/activate-binary.js';
import { unlessStalled } from '../../report/stalled-disk/unless-stalled.js';
import { disconnectSignal, type RpcCallContext } from '../call-context.js';
import { connectForTransfer } from '../peer-links.js';

type SnapshotMethods = Pick<
  AgentMethods,
  | Extract<keyof AgentMethods, `${'snapshot' | 's3'}.${string}`>
  | 'disk.budget'
  | 'disk.capacity'
  | 'peer.snapshot'
>;

export const snapshotHandlers: RpcHandlers<SnapshotMethods, RpcCallContext> = {
  async 'snapshot.list'(_params, { snapshots, schedule }) {
    return {
      ...(await snapshots.list()),
      snapshots: await withWorkingFiles(snapshots, await schedule.listed()),
      schedule: await schedule.view(),
    };
  },
  async 'snapshot.available'(_params, { snapshots, schedule, snapshotDirectory }) {
    const capacity = await snapshots.work.capacity(snapshotDirectory);
    try {
      return {
        ...capacity,
        snapshots: await withWorkingFiles(snapshots, await schedule.listed()),
        unreadable: null,
      };
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      return { ...capacity, snapshots: await withWorkingFiles(snapshots, []), unreadable: error.message };
    }
  },

  'snapshot.testDirectory': ({ dir }, { host, snapshotDirectory }) =>
    testSnapshotDirectory(host, snapshotDirectory, dir),

  async 'snapshot.defects'(_params, { snapshots }) {
    const entries = (
      await Promise.all((await snapshots.work.all()).map((store) => store.listRestorable()))
    ).flat();
    return {
      defects: Object.fromEntries(
        entries.flatMap(({ snapshot, mark }) => (mark ? [[snapshot.name, mark]] : [])),
      ),
    };
  },
  async 'snapshot.withoutMetadata'(_params, { host, snapshots }) {
    const names = await (await snapshots.store()).listWithoutMetadata();
    const cluster = (await host.store.spec())?.cluster.name;
    return { names: names.filter((name) => clusterFromSnapshotName(name) === cluster) };
  },
  async 'snapshot.check'({ sha256 }, { snapshots, zeroed }) {
    const { defect, warnings } = await snapshots.check(sha256);
    return { defect, warnings: [...warnings, ...(await zeroed.warningsOf(sha256))] };
  },
  'snapshot.zeroed': async ({ found }, { zeroed }) => ({ unsettled: await zeroed.examine(found) }),
  'disk.budget': (_params, context) => unlessStalled(context, budgetWithUsage(context)),
  'disk.capacity': ({ dataDir, snapshotDir }, { host, snapshots, snapshotDirectory }) =>
    snapshotDirectory.including(snapshotDir, async () =>
      readDiskCapacity(host.files, dataDir, snapshotDir ?? host.paths.snapshotsDir, await snapshots.store()),
    ),
  'snapshot.progress': (_params, { snapshots }) => snapshots.progress(),
  'snapshot.beginBinary': (file, { snapshots }) => snapshots.beginUpload(file),
  'snapshot.binaryPiece': (piece, { snapshots }) => snapshots.receivePiece(piece),
  'snapshot.verify': ({ sha256, trial }, { snapshots }) => snapshots.verify(sha256, trial),
  'snapshot.verifyWith': async ({ sha256, program }, { host, snapshots }) =>
    snapshots.verifyWith(sha256, (await resolveBinarySelector(host, program)).path),
  'snapshot.ofDatabase': (_params, { snapshots }) => snapshots.copyDatabase(),
  'snapshot.ofOperation': ({ operation }, { snapshots }) => snapshots.snapshotQuarantine(operation),
  'snapshot.ofWal': (_params, { snapshots }) => snapshots.snapshotMember(),
  'snapshot.readBinary': ({ sha256, offset }, { snapshots }) => snapshots.read(sha256, offset),
  async 'snapshot.forget'({ sha256 }, { host, snapshots }) {
    // Do not delete snapshots during an operation, because an interrupted restore needs its snapshot to resume.
    await refuseDuringOperation(host);
    return snapshots.forget(sha256);
  },

  'snapshot.describe': ({ sha256 }, { contents }) => contents.describe(sha256),
  'snapshot.scan': (params, context) => context.contents.scan(params, disconnectSignal(context)),
  'snapshot.edit': (params, context) => context.contents.edit(params, disconnectSignal(context)),
  'snapshot.selectKeys': (params, context) => context.contents.selectKeys(params, disconnectSignal(context)),
  'snapshot.test': ({ sha256 }, { snapshots }) => snapshots.testOnce(sha256),
  async 'snapshot.grant'(params, { grants }) {
    grants.set(params);
    return {};
  },
  async 'peer.snapshot'({ sha256, offset }, { grants, caller, snapshots }) {
    grants.use(sha256, caller);
    const chunk = await snapshots.read(sha256, offset);
    snapshots.recordTransfer(offset + chunk.attachment.length, chunk.bytes);
    return chunk;
  },
  'snapshot.pull': (params, { snapshots, identity }) =>
    pullSnapshot(snapshots, params, () => connectForTransfer(params.from, identity)),

  's3.check'({ config, log }, context) {
    const { cluster, node } = context.identity;
    return runUploadJob(
      { kind: 'check', config: uploadWorkerConfig(context.host, config), log, cluster, node },
      disconnectSignal(context),
    );
  },
  async 's3.configure'({ config }, { uploader }) {
    await uploader.configure(config);
    return {};
  },
  's3.status': (_params, { uploader }) => uploader.status(),
  async 's3.upload'(_params, { host, schedule, uploader }) {
    await refuseDuringOperation(host);
    if ((await uploader.status()).config === null)
      throw new Fault(
        'refused',
        'this agent has not received the S3 credentials',
        'coordinator apply -f FILE',
      );
    await schedule.takeNow();
    return uploader.uploadNow();
  },
};

async function budgetWithUsage({ budget, host }: RpcCallContext): Promise<DiskBudgetView> {
  const usage = await readDiskUsage(host.files, await host.store.spec());
  return { ...(await budget.view()), ...(usage && { usage }) };
}

async function withWorkingFiles(
  { finder }: Snapshots,
  stored: readonly StoredSnapshot[],
): Promise<StoredSnapshot[]> {
  const local = (await finder.list('local')).map(({ snapshot }) => snapshot);
  return [...stored, ...local].slice(-storedSnapshotsMax);
}
