import { beforeEach, expect, it, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { readAuditLog } from '../../../store/audit/audit-log.js';
import * as authority from '../../../store/ca/authority.js';
import * as signing from '../../../store/ca/signing-authority.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import { resultOfChange, runChange } from '../../runner/run-change.js';
import { installAgentsChange } from './install-agents.js';
import * as ssh from './ssh.js';
import { runSshCall } from './ssh.js';
import { resolveInstallTargets } from './targets.js';

// Test files share loaded modules, so vi.mock would depend on their order.
beforeEach(() => {
  vi.spyOn(authority, 'readLinkCredentials').mockResolvedValue(undefined as never);
  vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue(undefined as never);
  vi.spyOn(signing, 'readAuthority').mockResolvedValue({ certificate: '' } as never);
  vi.spyOn(ssh, 'runSshCall');
  return () => vi.restoreAllMocks();
});

it('probes each host once, continues after a failure and audits each host as a step', async () => {
  vi.mocked(runSshCall).mockRejectedValue(new Error('ssh is broken'));
  const { state, nodeAddresses } = (await bootstrappedTestCluster()).cluster;
  const done: string[] = [];
  const context = {
    ...silentContext(state.path),
    progress: {
      async phase<T>(title: string, run: (report: { note(): void }) => Promise<T>) {
        const value = await run({ note: () => {} });
        done.push(title);
        return value;
      },
    },
  };
  const change = installAgentsChange(context, {
    targets: resolveInstallTargets(nodeAddresses, [], []),
    settings: { options: [], configFile: undefined, user: undefined },
    source: { kind: 'repository' },
    signal: new AbortController().signal,
    parallel: 1,
    resume: 'coordinator install --repo',
  });
  expect(resultOfChange(await runChange(context, change))).toHaveLength(3);
  expect(runSshCall).toHaveBeenCalledTimes(3);
  expect(done).not.toContain('Install etcd-agent on 3 hosts');
  expect(done).toContain('Inspect 3 hosts');
  const steps = nodeAddresses.map(({ name }) => ({
    step: `install on ${name}`,
    outcome: 'failed',
    why: `${name}: ssh is broken`,
  }));
  expect((await readAuditLog(state)).records).toMatchObject([
    { action: 'install', outcome: 'failed', steps },
  ]);
});
