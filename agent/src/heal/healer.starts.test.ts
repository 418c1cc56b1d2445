import { expect, it, onTestFinished, vi } from 'vitest';
import { Mutex } from '../host/mutex.js';
import { WalTracker } from '../member/data/wal-tracker.js';
import { Healer } from './healer.js';
import { defaultHealerDependencies } from './healer-dependencies.js';
import { WalCheck } from './observe/checks/wal-check.js';
import { StepFixture } from './testing/step-fixture.js';

it('the start after a defragmentation discards the cached WAL check and is reported to the reconciler', async () => {
  const node = new StepFixture();
  const { host, spec } = node;
  await host.store.saveSpec(spec);
  host.connectEtcd = node.etcd.connect;
  const succeed = async () => {};
  host.database = {
    ...host.database,
    check: async () => ({ kind: 'sound', warnings: [] }),
    stage: succeed,
    unstage: succeed,
    defragment: async () => succeed,
  };
  const reportedPids: number[] = [];
  const healer = await Healer.open(
    host,
    () => undefined,
    new Mutex(),
    () => reportedPids.push(node.pid),
    Object.assign(new WalTracker(host), { isIntact: async () => true }),
    defaultHealerDependencies,
  );
  const forget = vi.spyOn(WalCheck.prototype, 'forget');
  onTestFinished(() => forget.mockRestore());
  const connection = { endpoint: node.etcd.admin(2).endpoint, ca: '', cert: '', key: '', deadlineMs: 1 };
  const job = { spec, tool: 'etcdutl', fileBytes: 1, connection, stopDeadlineMs: 0, stillFresh() {} };
  await (await healer.offline.begin(job)).done;
  expect(reportedPids).toEqual([2]);
  expect(forget).toHaveBeenCalled();
});
