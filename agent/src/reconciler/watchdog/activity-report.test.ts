import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAuthority } from '@etcd-agent/pki';
import { linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { HealAssessment } from '../../heal/assessment.js';
import { observed } from '../../heal/plan/testdata/observed-states.js';
import type { AgentHost } from '../../host/agent-host.js';
import { agentPaths, configSchema } from '../../host/config.js';
import { AgentStore } from '../../host/state/store.js';
import { ActivityReport } from './activity-report.js';

test('the status line stops saying healthy as soon as a stored certificate expires', async ({
  onTestFinished,
}) => {
  const dir = mkdtempSync(join(tmpdir(), 'activity-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const paths = agentPaths(configSchema.parse({ stateDir: join(dir, 'state'), runDir: join(dir, 'run') }));
  const store = new AgentStore(linuxFiles, paths);
  await store.prepare();
  let now = new Date();
  const key = { algo: 'ecdsa', size: 256 } as const;
  const { certificate } = await createAuthority({ subject: { CN: 'ca', names: [] }, key, expiry: '1h', now });
  writeFileSync(join(paths.certificatesDir, 'peer-ca.pem'), certificate);
  const clock = { ...systemClock, now: () => now };
  const host = { store, paths, clock, files: linuxFiles, log: silentLogger } as unknown as AgentHost;
  const assessment = {
    spec: { generation: 1 },
    observed: observed(),
    plan: { waiting: [] },
  } as unknown as HealAssessment;
  const loops = { healer: { lastAssessment: () => assessment }, waiting: () => [] };
  const report = new ActivityReport(host, loops, () => ({ cluster: 'prod', node: 'etcd2' }));
  report.start();
  await report.close();

  expect(report.statusLine()).toMatch(/: healthy$/);
  now = new Date(now.getTime() + 2 * 3_600_000);
  expect(report.statusLine()).toContain('expired certificates (peer CA)');
  expect(report.statusLine()).not.toContain('healthy');
});

test('a problem that needs an operator is logged as a warning, once', async ({ onTestFinished }) => {
  const warnings: unknown[] = [];
  let rounds = 0;
  const host = {
    store: { retirement: async () => undefined },
    paths: {},
    clock: { ...systemClock, sleep: () => systemClock.sleep(1) },
    files: { writeAtomic: async () => {} },
    log: { debug() {}, warn: (...args: unknown[]) => warnings.push(args) },
  } as unknown as AgentHost;
  const waiting = [
    ...['startEtcd', 'writesLost'].map((rule) => ({ rule, reason: 'why' })),
    ...['rejoinDataGone', 'defragment'].map((rule) => ({ rule, cause: 'notPaused', reason: 'why' })),
  ];
  const assessment = { observed: observed(), plan: { waiting } } as unknown as HealAssessment;
  function countRound() {
    rounds += 1;
    return [];
  }
  const report = new ActivityReport(
    host,
    { healer: { lastAssessment: () => assessment }, waiting: countRound },
    () => undefined,
  );
  report.start();
  onTestFinished(() => report.close());
  await expect.poll(() => rounds, { timeout: 20_000 }).toBeGreaterThan(2);
  expect(warnings).toEqual([
    [{ problem: 'writesLost' }, 'why'],
    [{ problem: 'dataMissing' }, 'why'],
  ]);
});

test.each([
  ['with a member spec', { generation: 1 }, 'checking the state of etcd'],
  ['without a member spec', undefined, 'waiting for a coordinator to start or resume the bootstrap'],
])('an agent %s asks for a bootstrap only if it needs one', async (_, spec, expected) => {
  const host = {
    store: {
      retirement: async () => undefined,
      spec: async () => spec,
      dataDirRecord: async () => undefined,
    },
    paths: {},
    clock: systemClock,
    files: { writeAtomic: async () => {} },
    log: silentLogger,
  } as unknown as AgentHost;
  const loops = { healer: { lastAssessment: () => undefined }, waiting: () => [] };
  const report = new ActivityReport(host, loops, () => ({ cluster: 'prod', node: 'etcd2' }));
  expect(report.statusLine()).toBe('etcd2 of prod: checking the state of etcd');
  report.start();
  await report.close();
  expect(report.statusLine()).toBe(`etcd2 of prod: ${expected}`);
});
