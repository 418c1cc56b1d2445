import { expect, test } from 'vitest';
import { patroniRegistration } from '../../../testing/patroni.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import type { CliOptions } from '../../definitions/index.js';
import { restartHandler } from './restart.js';

test('the dry run, the plan and the question of --reboot say that the host reboots, and name the primary', async () => {
  const cluster = await runningCluster();
  cluster.keys.set('/service/db/members/pg1', patroniRegistration('4.1.6', '10.0.0.11'));
  cluster.keys.set('/service/db/leader', 'pg1');
  cluster.etcd = {
    isOn: async () => false,
    users: async () => [],
    roles: async () => [],
    needsPasswords: () => false,
  };
  cluster.node('n1').handlers['dns.resolve'] = () => ({ lookups: [], local: [] });
  const flags = { nodes: ['n1'], reboot: true, allowDowntime: true } as unknown as CliOptions<'restart'>;
  const { document, notes } = await restartHandler(cluster.context, { ...flags, dryRun: true });
  expect(document).toMatchObject({ reboot: true, warnings: [expect.stringContaining('n1 runs pg1')] });
  expect(notes?.join()).toMatch(/^the hosts are rebooted.*n1 runs pg1/);

  const agent = { version: '0', pid: 2, startedAt: 'later', rssBytes: 1 };
  cluster.node('n1').afterRestart = () => cluster.node('n1').set({ observation: { agent } });
  const shown: string[] = [];
  const show = (text: string): void => void shown.push(text);
  const prompt = async (question: string): Promise<string> => {
    show(question);
    return 'y';
  };
  const { table } = await restartHandler({ ...cluster.context, terminal: { show, prompt } }, flags);
  expect(shown.join()).toMatch(/n1 runs pg1.*1\. reboot the host n1.*Reboot the host n1/s);
  expect(table).toBe('rebooted: n1');
});
