import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { LiveKeyReader } from '../../../../cluster/members/live-key-reader.js';
import { fakeLink } from '../../../../testing/fake-agents.js';
import { keptConfigDigests } from '../../locks/kept-configs.js';
import type { InstallRequest } from './record.js';
import { reviewLossless } from './review.js';
import { isStillCurrent } from './stages.js';

const copy = { kind: 'file', path: '', sha256: 'a'.repeat(64), bytes: 1 } as const;

test('data that has not been reviewed does not compile as part of an install request', () => {
  const reviewed = reviewLossless({ kind: 'quarantines', of: '' });
  const forged = { ...reviewed, data: { kind: 'snapshot', copy, edited: undefined } as const };
  expectTypeOf(reviewed).toExtend<InstallRequest['reviewed']>();
  expectTypeOf(forged).not.toExtend<InstallRequest['reviewed']>();
});

test.each([
  ['nothing has changed', true, [copy], '{"ttl":30}'],
  ['Patroni was only paused', true, [copy], '{"ttl":30,"pause":true}'],
  ['a copy was deleted', false, [], '{"ttl":30}'],
  ["Patroni's configuration has changed", false, [copy], '{"ttl":40}'],
])(
  'a snapshot that was prepared before the prompt is reused if %s: %s',
  async (_, expected, snapshots, config) => {
    const key = Buffer.from('/db/config');
    const live = {
      read: (_keys: unknown, take: (stored: object) => void) => take({ key, value: Buffer.from(config) }),
      close() {},
    };
    const open = vi.spyOn(LiveKeyReader, 'open').mockResolvedValue(live as never);
    onTestFinished(() => open.mockRestore());
    const link = fakeLink({ name: 'n0' } as never, { 'snapshot.available': () => ({ snapshots }) as never });
    const configDigests = keptConfigDigests(
      { patroni: [{ prefix: '/db/', keptKeys: ['config'] }] } as never,
      [{ kind: 'put', key, value: Buffer.from('{"ttl":30,"pause":true}') }],
    );
    const prepared = { reviewed: { data: { copy, edited: { configDigests } } } };
    expect(await isStillCurrent({} as never, prepared as never, [link])).toBe(expected);
  },
);
