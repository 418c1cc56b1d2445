/** Checks that a dry run changes nothing and never resumes an unfinished operation. */

import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { beforeEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { localDisk } from '../../../base/local-disk.js';
import { pointInTimeAuditAliases } from '../../../operations/backup/history/point-in-time.js';
import { RestoreChange } from '../../../operations/recovery/from-snapshot/restore-change.js';
import {
  install,
  interrupt,
  interruptRollback,
  openBackup,
} from '../../../operations/recovery/from-snapshot/testing/restores.js';
import {
  damagedDatabase,
  FakeCluster,
  onEveryNode,
  originalData,
} from '../../../operations/recovery/testing/fake-cluster.js';
import { snapshotContent } from '../../../operations/recovery/testing/fake-node.js';
import { snapshotBytes } from '../../../operations/recovery/testing/snapshot-bytes.js';
import { replaceDuringTest } from '../../../operations/recovery/testing/test-state.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import type { CliOptions } from '../../definitions/index.js';
import { restoreHandler, restoreUndoHandler } from './restore.js';

const flags = {
  until: undefined,
  recoveryFile: undefined,
  credentialsFile: undefined,
  resume: false,
  unsupported: [],
  without: [],
  bumpRevision: undefined,
  skipHashCheck: false,
  moveAside: undefined,
  exact: false,
  restoreUsers: false,
  force: false,
  dryRun: true,
  yes: false,
  confirm: undefined,
  timeoutMs: 1_000,
};

async function contextWithUnfinished(underWay: Partial<ClusterRecord['underWay']>) {
  const { cluster, record } = await bootstrappedTestCluster();
  const base = { id: randomUUID(), command: 'coordinator restore --resume', nodes: ['n0', 'n1', 'n2'] };
  await cluster.state.writeJson({ ...record, underWay: { ...base, ...underWay } }, 'bootstrap.json');
  return {
    ...silentContext(cluster.state.path),
    progress: { phase: () => Promise.reject(new Error('it began')) },
  };
}

it('restore FILE --dry-run refuses instead of resuming an unfinished restore', async () => {
  const snapshot = { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 };
  const context = await contextWithUnfinished({ kind: 'restore', snapshot });
  await expect(restoreHandler(context, { ...flags, snapshot: 'a.db' })).rejects.toMatchObject({
    parts: { exit: 'refused', what: expect.stringContaining('a restore has not finished') },
  });
});

it('restore undo --dry-run refuses instead of resuming an unfinished rollback', async () => {
  const context = await contextWithUnfinished({ kind: 'undo', of: randomUUID() });
  await expect(restoreUndoHandler(context, flags)).rejects.toMatchObject({
    parts: { exit: 'refused', what: expect.stringContaining('the rollback of a restore has not finished') },
  });
});

describe('on a running cluster with a scheduled snapshot', () => {
  const name = 'c1-20200101T000000Z-rev50.snapshot.db';
  const confirmed = { ...flags, dryRun: false, yes: true, confirm: 'c1' };
  let fake: FakeCluster;
  beforeEach(async () => {
    fake = await FakeCluster.create();
    const verified = { at: '2020-01-01T00:00:00.000Z', content: snapshotContent };
    fake.nodes[0].store('backup', { name, origin: 'scheduled', verified });
  });

  const restore = (more: Partial<CliOptions<'restore'>> = {}) =>
    restoreHandler(fake.context, { ...confirmed, snapshot: `etcd0:${name}`, ...more });
  const undo = (more: Partial<CliOptions<'restore undo'>> = {}) =>
    restoreUndoHandler(fake.context, { ...confirmed, ...more });

  it('a dry run or an unconfirmed restore changes no member', async () => {
    await restore({ dryRun: true });
    await expect(restore({ confirm: undefined })).rejects.toThrow('nothing was changed');
    expect(fake.running).toEqual(originalData);
  });

  it('a wrong --confirm is refused before any snapshot is copied', async () => {
    for (const command of [restore, undo])
      await expect(command({ confirm: 'c2' })).rejects.toThrow(
        'not the name of this cluster (c1); nothing was changed',
      );
    expect(fake.nodes[1].snapshotContents).toEqual([]);
  });

  it('does not attribute a salvaged snapshot to another cluster', async () => {
    const salvaged = fake.nodes[0].store('salvaged');
    const members = [{ name: '_salvage', peerURLs: ['https://127.0.0.1:1'] }];
    fake.nodes[0].amend('snapshot.describe', { backend: { revision: '50', members } });
    for (const node of fake.nodes) node.isRunning = false;
    const { table } = await restore({ dryRun: true, snapshot: `etcd0:${salvaged.name}` });
    expect(table).toContain('does not name its cluster');
    expect(table).not.toContain('another cluster');
  });

  describe('if the working directory has an entry named latest', () => {
    let shown: string[];
    beforeEach(() => {
      const { stateDir, terminal } = fake.context;
      const { stat } = linuxFiles;
      replaceDuringTest(localDisk.files, { stat: (path) => stat(resolve(stateDir, path)) });
      shown = [];
      terminal.show = (line) => void shown.push(line);
    });

    it('refuses to guess between that file and the newest backup', async () => {
      await fake.cluster.state.write('not a snapshot', 'latest');
      await expect(restore({ snapshot: 'latest' })).rejects.toThrow('latest is ambiguous');
    });

    it('warns that a replay ignores the file', async () => {
      await fake.cluster.state.write('not a snapshot', 'latest');
      await expect(restore({ snapshot: 'latest', until: { kind: 'end', typed: 'end' } })).rejects.toThrow();
      expect(shown.join()).toContain('ignoring the file ./latest');
    });

    it('ignores a directory', async () => {
      mkdirSync(resolve(fake.context.stateDir, 'latest'));
      await restore({ snapshot: 'latest' });
      expect(fake.running).toEqual(onEveryNode('backup'));
    });
  });

  it('restores a damaged database only by name and with --skip-hash-check', async () => {
    fake.nodes[0].amend('snapshot.check', damagedDatabase);
    await expect(restore()).rejects.toThrow('a zeroed page');
    await expect(restore({ snapshot: 'latest', skipHashCheck: true })).rejects.toThrow('a zeroed page');
    await restore({ skipHashCheck: true, snapshot: undefined, without: ['etcd2', `etcd0:${name}`] });
    expect(fake.running).toEqual(['backup', 'backup', 'etcd2 data']);
  });

  it('resumes an interrupted restore only with the same snapshot and options', async () => {
    fake.addPatroni();
    await interrupt(fake, 'operation.place', () => restore());
    const other = fake.nodes[0].store('another backup');
    await expect(restore({ snapshot: `etcd0:${other.name}` })).rejects.toThrow('has not finished');
    await expect(restore({ until: { kind: 'end', typed: 'end' } })).rejects.toThrow('has not finished');
    await expect(restore({ exact: true })).rejects.toThrow('without --exact');
    await expect(undo({ resume: true })).rejects.toThrow('no undo to resume');
    await restore();
    expect(fake.running).toEqual(onEveryNode('edited backup'));
  });

  it('a repeated restore FILE sends the file again if no node can read its copy', async () => {
    const snapshot = resolve(fake.context.stateDir, 'saved.db');
    writeFileSync(snapshot, snapshotBytes);
    for (const node of fake.nodes)
      node.handlers['snapshot.beginBinary'] = () => ({ received: node.store(snapshotBytes).bytes });
    await interrupt(fake, 'operation.stage', () => restore({ snapshot }));
    for (const node of fake.nodes) {
      node.snapshots.clear();
      node.loseBackupMount();
    }
    await restore({ snapshot });
    expect(fake.running).toEqual(onEveryNode(String(snapshotBytes)));
  });

  it('advises an undo and a new restore if the snapshot cannot be sent again', async () => {
    await interrupt(fake, 'operation.stage', () => restore());
    for (const node of fake.nodes) node.snapshots.clear();
    await expect(restore({ resume: true })).rejects.toMatchObject({
      parts: { next: expect.stringMatching(/restore undo\n.*roll back, then start the restore again/) },
    });
    await undo();
    fake.nodes[0].store('backup', { name, origin: 'scheduled' });
    await restore();
    expect(fake.running).toEqual(onEveryNode('backup'));
  });

  it('resumes "latest" with its original snapshot, and refuses that snapshot as "latest" afterward', async () => {
    await interrupt(fake, 'operation.place', () => restore({ snapshot: 'latest' }));
    fake.nodes[0].fail('snapshot.check');
    await restore({ snapshot: 'latest' });
    expect(fake.running).toEqual(onEveryNode('backup'));
    delete fake.nodes[0].before['snapshot.check'];
    fake.nodes[0].amend('peer.view', { snapshotAgeMs: null });
    await expect(restore({ snapshot: 'latest' })).rejects.toMatchObject({ parts: { exit: 'refused' } });
  });

  it('a repeated --until resumes, except in a dry run', async () => {
    const until = { kind: 'end', typed: 'end' } as const;
    const aliases = pointInTimeAuditAliases({ ...flags, until, argument: undefined });
    const change = new RestoreChange(fake.context, {
      ...flags,
      ...aliases,
      snapshot: await openBackup(fake),
    });
    await interrupt(fake, 'operation.place', () => runChange(fake.context, change, confirmed));
    await expect(restore({ until, snapshot: undefined, dryRun: true })).rejects.toThrow('has not finished');
    await restore({ until, snapshot: undefined });
    expect(fake.running).toEqual(onEveryNode('backup'));
  });

  it('--resume, --dry-run and unsupported options never start an operation', async () => {
    await install(fake);
    await restore({ resume: true });
    await undo({ resume: true });
    await undo({ dryRun: true });
    await expect(undo({ unsupported: ['--until'] })).rejects.toThrow('does not accept');
    expect(fake.quarantined).toEqual(originalData);
  });

  it.each([[[]], [['etcd2']]])(
    'a repeated undo finishes the rollback without the nodes %j',
    async (without) => {
      await interruptRollback(fake, 'operation.putBack');
      await undo({ without });
      expect(fake.running).toEqual([
        'etcd0 data',
        'etcd1 data',
        without.length === 0 ? 'etcd2 data' : 'backup',
      ]);
    },
  );
});
