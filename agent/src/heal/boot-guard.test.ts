import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import { bootPermitFile, revokeBootPermit } from '../host/state/boot-permit.js';
import type { EventLog } from '../host/state/events.js';
import type { HealAssessment } from './assessment.js';
import { BootGuard } from './boot-guard.js';
import { planHeal } from './plan/plan-heal.js';
import { observed } from './plan/testdata/observed-states.js';

test('an assessment from before a restore does not grant the revoked boot permit again', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'boot-guard-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await mkdir(join(dir, 'member/wal'), { recursive: true });
  const paths = { stateDir: dir };
  const host = { files: linuxFiles, paths, services: { kind: 'systemd' } } as AgentHost;
  let isOld = false;
  const guard = new BootGuard(host, {
    mutex: new Mutex(),
    events: {} as EventLog,
    isOld: async () => isOld,
    compare: vi.fn(),
  });
  const healthy = {
    observed: observed(),
    plan: planHeal(observed()),
    observation: { light: true },
    spec: { etcd: { dataDir: dir } },
  } as HealAssessment;
  await guard.update(healthy);
  expect(existsSync(bootPermitFile(paths))).toBe(true);

  await revokeBootPermit(linuxFiles, paths);
  isOld = true;
  await guard.update(healthy);
  expect(existsSync(bootPermitFile(paths))).toBe(false);
});
