import * as platform from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import * as binaries from '../member/binary/etcd-binary.js';
import { checkTakeover } from './check-takeover.js';
import { bareHost } from './testing/layouts.js';

afterEach(() => vi.restoreAllMocks());

const { pid } = process;
const dedicated = {
  name: 'etcd3.service',
  mainPid: pid,
  dependents: [] as string[],
  files: [] as object[],
  user: 'etcd',
};

test.each<[string, Partial<typeof dedicated>, string[]]>([
  ['a dedicated unit', {}, []],
  ['a unit that runs other programs too', { mainPid: pid + 1 }, ['not the main process']],
  ['a transient unit', { files: [{ path: '/run/systemd/transient/test.service' }] }, ['transient']],
  ['a unit that another one requires', { dependents: ['patroni.service'] }, ['depends on']],
  [
    'etcd.service, which another unit requires',
    { name: 'etcd.service', dependents: ['patroni.service'] },
    [],
  ],
  ['a unit whose data only root can reach', { user: 'root' }, ['cannot enter']],
])('a takeover reports the problems of %s', async (_, change, expected) => {
  const { name, mainPid, dependents, ...rest } = { ...dedicated, ...change };
  const { fake, host, system } = bareHost();
  vi.spyOn(platform, 'unitRelations').mockResolvedValue({ mainPid, dependents });
  vi.spyOn(platform, 'firstForbiddenDirectory').mockImplementation(async (_account, [first]) => first);
  vi.spyOn(binaries, 'binaryVersionAt').mockResolvedValue('3.5.16');
  const launcher = { kind: 'unit', name };
  const found = { ...fake, pid, launcher, running: { program: fake.path('etcd'), launcher, ...rest } };
  const { problems } = await checkTakeover(host, system, found as never, '3.5.16');
  expect(problems).toMatchObject(expected.map((why) => ({ why: expect.stringContaining(why) })));
});
