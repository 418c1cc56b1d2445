import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { saveMigration } from '../../store/state/migration-record.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { recordBackupFileName } from './cluster-record.js';
import {
  describeUnfinishedOperation,
  resumeRecoverCommand,
  resumeRestoreCommand,
} from './unfinished-restore.js';

const id = randomUUID();
const snapshot = { sha256: '0'.repeat(64), bytes: 1, bumpRevision: 0 };
const restore = { id, command: resumeRestoreCommand, nodes: ['n0'], kind: 'restore' as const, snapshot };
const recover = { ...restore, command: resumeRecoverCommand };
const moved = [{ name: 'n0', memberId: '1'.repeat(16), peerURLs: ['https://previous.test:2380'] }];

test.each<[string, string, string, boolean, Partial<ClusterRecord>, Partial<ClusterRecord> | undefined]>([
  ['a restore', 'restore', 'restore', true, {}, {}],
  ['a migration', 'migrate', 'restore', true, {}, {}],
  ['a restore whose previous record is lost', 'restore', 'restore', false, {}, undefined],
  ['a restore after a failed address change', 'restore', 'restore', false, {}, { underWay: recover }],
  ['a rebuild', 'rebuild', 'restore', false, {}, { completedAt: undefined }],
  ['a recovery', 'recover', 'recover', false, { underWay: recover }, {}],
  ['an address change', 'readdress', 'recover', false, { underWay: recover }, { members: moved }],
  ['an undo from a snapshot', 'undo', 'restore', false, { undoes: randomUUID() }, {}],
  [
    'an undo that moves the data back',
    'undo',
    'restore',
    false,
    { underWay: { ...restore, kind: 'undo', of: id } },
    {},
  ],
])(
  '%s has the kind %s and resumes with %s --resume (can be undone: %s)',
  async (_, kind, command, canUndo, now, before) => {
    const {
      cluster: { state },
      record,
    } = await bootstrappedTestCluster();
    if (before !== undefined) await state.writeJson({ ...record, ...before }, recordBackupFileName(id));
    if (kind === 'migrate')
      await saveMigration(state, {
        operation: id,
        sourceClusterId: '1',
        revision: '1',
        bumpRevision: 0,
        auth: { enabled: false, users: [] },
      });
    expect(await describeUnfinishedOperation(state, record)).toBeUndefined();
    expect(
      await describeUnfinishedOperation(state, { ...record, bootstrapId: id, underWay: restore, ...now }),
    ).toMatchObject({ kind, resume: `coordinator ${command} --resume`, canUndo });
  },
);
