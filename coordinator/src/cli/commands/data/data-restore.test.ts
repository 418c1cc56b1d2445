import { syncBuiltinESMExports } from 'node:module';
import v8 from 'node:v8';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { MissingStateFailure } from '../../../store/state/state-dir.js';
import { testDirectory } from '../../../testing/certified-cluster.js';
import type { CliOptions } from '../../definitions/index.js';
import { dataRestoreHandler } from './data-restore.js';

// The handler tunes V8, which must not affect the other tests in this worker.
beforeEach(() => {
  vi.spyOn(v8, 'setFlagsFromString').mockReturnValue();
  syncBuiltinESMExports();
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const deleted = { revision: '5', lastRevision: '5' };
const revision = '4';

function restore(flags: object) {
  return dataRestoreHandler(silentContext(testDirectory()), {
    only: [],
    all: false,
    ...flags,
  } as unknown as CliOptions<'data restore'>);
}

it.each([
  [{ prefix: '', revision }, 'non-empty prefix or --all'],
  [{ prefix: '/a', all: true, revision }, 'non-empty prefix or --all'],
  [{ prefix: '/a', only: ['pods'], revision }, '--only requires'],
  [{ prefix: '/a', exact: true, namespace: 'shop' }, '--exact requires'],
  [{ prefix: '/a', deleted, revision }, '--deleted cannot'],
  [{ prefix: '/a', from: 'saved.db', revision }, 'specify --until'],
  [{ prefix: '/a' }, 'specify --until'],
  [{ objects: true, only: ['web'] }, '--only expects'],
  [{ objects: true, only: ['deployment//web'] }, '--only expects'],
  [{ objects: true }, '--objects requires'],
  [{ objects: true, deleted, overwrite: true }, '--objects requires'],
  [{ objects: true, deleted, namespace: 'shop' }, '--objects requires'],
  [{ namespace: 'shop', crd: 'a.b.c' }, 'only one of'],
  [{ namespace: '' }, '--namespace expects'],
  [{ namespace: 'shop', overwrite: true }, 'keeps live objects'],
  [{ namespace: 'shop', deleted, revision }, 'another source'],
])('refuses the ambiguous selection %j', async (flags, message) => {
  await expect(restore(flags)).rejects.toThrow(message);
});

it.each([
  { prefix: '/a', exact: true, revision },
  { all: true, deleted },
  { objects: true, deleted },
  { objects: true, only: ['deployment/blog/web'] },
  { namespace: 'shop', revision },
])('accepts %j and opens the state directory', async (flags) => {
  await expect(restore(flags)).rejects.toThrow(MissingStateFailure);
});
