import { expect, it } from 'vitest';
import { FakeCluster } from '../recovery/testing/fake-cluster.js';
import { runRestore } from './run-restore.js';

it('postpones routine work except during a prompt, despite an agent that fails and a host that is down', async () => {
  const { context, nodes } = await FakeCluster.create();
  let isPostponed = false;
  nodes[0].handlers['routine.postpone'] = ({ forMs }) => {
    isPostponed = forMs > 0;
  };
  nodes[2].powerOff();
  const prompt = async () => (isPostponed ? 'postponed' : 'resumed');
  const postponed = () => expect.poll(() => isPostponed, { timeout: 30_000 }).toBe(true);
  const restore = runRestore(
    { ...context, terminal: { show() {}, prompt } },
    'restore',
    {},
    async ({ terminal }) => {
      await postponed();
      expect(await terminal.prompt?.('Continue?')).toBe('resumed');
      await postponed();
      throw new Error('the restore failed');
    },
  );
  await expect(restore).rejects.toThrow('the restore failed');
  expect(isPostponed).toBe(false);
});
