/** Tests how completed, refused and interrupted operations are read back from the audit log. */
import { expect, it } from 'vitest';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { silentContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { auditListHandler, auditShowHandler } from '../../cli/commands/inspect/audit.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { appendAuditEntry } from './audit.js';
import { parseAuditLog, readAuditLog } from './audit-log.js';
import { beginOperation, runAudited } from './operation.js';

const noFlags = { action: undefined, node: undefined, sinceMs: undefined, limit: undefined };

async function setUp() {
  const { cluster } = await bootstrappedTestCluster();
  const { state } = cluster;
  const context = { ...silentContext(state.path), progress: undefined as never };
  const newest = async () => (await readAuditLog(state)).records.at(-1)!;
  return { state, context, newest };
}

it('a completed operation is recorded with its plan, steps, and before and after state', async () => {
  const { state, context, newest } = await setUp();
  const begin = { action: 'compact', nodes: ['n0'], plan: ['compact to 7'], before: { revision: '9' } };
  await runAudited(
    state,
    begin,
    (operation) => operation.step('compact', async () => '7'),
    (compacted) => ({ compacted }),
  );
  const record = await newest();
  expect(record).toMatchObject({ ...begin, outcome: 'ok', after: { compacted: '7' }, runs: 1 });
  expect(record.steps).toMatchObject([{ step: 'compact', outcome: 'ok' }]);
  const shown = await auditShowHandler(context, { id: record.id.slice(0, 8) });
  expect(shown.table).toMatch(/1\. compact to 7[\s\S]*compact +\d+ ms +ok/);
  expect(shown.notes).toEqual([]);
});

it('a refused step marks the operation as refused, with the reason', async () => {
  const { state, newest } = await setUp();
  const refusal = new Failure({ exit: 'refused', what: 'a member is unhealthy' });
  const run = runAudited(state, { action: 'defrag' }, (operation) =>
    operation.step('defrag n1', () => Promise.reject(refusal)),
  );
  await expect(run).rejects.toBe(refusal);
  expect(await newest()).toMatchObject({
    outcome: 'refused',
    why: 'a member is unhealthy',
    steps: [{ step: 'defrag n1', outcome: 'refused', why: 'a member is unhealthy' }],
  });
});

it('an interrupted operation is listed with its resume command, and a rerun continues its record', async () => {
  const { state, context, newest } = await setUp();
  const begin = { action: 'restore', before: { revision: '9' }, resume: 'coordinator restore --resume' };
  const first = await beginOperation(state, begin);
  await first.step('quarantine n0', async () => {});
  expect(await newest()).toMatchObject({ outcome: 'unfinished' });
  const list = await auditListHandler(context, noFlags);
  expect(list.table).toContain('unfinished');
  expect(list.notes!.join('\n')).toMatch(
    /restore \([0-9a-f]{8}\) has not finished; next: coordinator restore --resume/,
  );
  const second = await beginOperation(state, { ...begin, id: first.id, before: { revision: '1' } });
  await second.step('place n0', async () => {});
  await second.finish('ok');
  const record = await newest();
  expect(record).toMatchObject({ outcome: 'ok', runs: 2, before: { revision: '9' } });
  expect(record.steps.map(({ step }) => step)).toEqual(['quarantine n0', 'place n0']);
  expect((await auditListHandler(context, noFlags)).notes).toEqual([]);
});

it('an interrupted operation is superseded by a later rerun or an undo', async () => {
  const { state, context } = await setUp();
  const nodes = ['n0', 'n1'];
  const killed = await beginOperation(state, {
    action: 'restore',
    nodes,
    resume: 'coordinator restore --resume',
  });
  await runAudited(state, { action: 'restore', nodes: ['n0'] }, async () => {});
  const unsettled = await auditListHandler(context, noFlags);
  expect(unsettled.notes).toHaveLength(1);
  const begin = { action: 'restore undo', nodes, before: { undoes: killed.id } };
  await runAudited(state, begin, async () => {});
  const list = await auditListHandler(context, noFlags);
  expect(list.notes).toEqual([]);
  expect(list.table).toMatch(/restore +n0,n1 .* unfinished, then [0-9a-f]{8}$/m);
  await beginOperation(state, { action: 'defrag', nodes: ['n0'] });
  await runAudited(state, { action: 'defrag', nodes }, async () => {});
  expect((await auditListHandler(context, noFlags)).notes).toEqual([]);
});

it('a standalone audit entry without steps can be filtered and shown like a full operation', async () => {
  const { state, context } = await setUp();
  await appendAuditEntry(state, {
    action: 'member remove',
    node: 'n2',
    outcome: 'failed',
    detail: { why: 'no answer' },
  });
  const list = await auditListHandler(context, { ...noFlags, action: 'member', node: 'n2' });
  expect(list.document).toMatchObject({ operations: [{ action: 'member remove', why: 'no answer' }] });
  const [{ id }] = list.document!.operations as [{ id: string }];
  expect((await auditShowHandler(context, { id })).table).toContain('failed: no answer');
  expect((await auditListHandler(context, { ...noFlags, action: 'mem' })).table).toBe('');
});

it('a torn line is reported and skipped, and the next line is read', async () => {
  const validLine = JSON.stringify({
    at: '2026-01-01T00:00:00.000Z',
    by: 'ann',
    action: 'apply',
    outcome: 'ok',
  });
  const log = parseAuditLog(`{"at":"2026-01-01T0\n${validLine}\n`);
  expect(log.unreadable).toEqual([1]);
  expect(log.records).toMatchObject([{ id: '2', action: 'apply' }]);
});

it('an unknown operation ID is a usage error', async () => {
  const { context } = await setUp();
  await expect(auditShowHandler(context, { id: '99999' })).rejects.toMatchObject({
    parts: {
      exit: 'usage',
      what: expect.stringContaining('99999'),
      where: [],
      next: `${coordinator()} audit list`,
    },
  });
});
