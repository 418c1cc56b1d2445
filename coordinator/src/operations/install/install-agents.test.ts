import { expect, it, vi } from 'vitest';
import { silentContext } from '../../base/context.js';
import { readAuditLog } from '../../store/audit/audit-log.js';
import { finishedCluster } from '../../testing/fake-agents.js';
import { resultOfChange, runChange } from '../runner/run-change.js';
import { installAgentsChange } from './install-agents.js';
import { runCall } from './ssh.js';
import { targetsOf } from './targets.js';

vi.mock('../../store/ca/authority.js');
vi.mock('../../store/ca/signing-authority.js', () => ({ readAuthority: async () => ({ certificate: '' }) }));
vi.mock('./ssh.js', async (original) => ({ ...(await original()), runCall: vi.fn() }));

it('probes each host once, continues after a failure and audits each host as a step', async () => {
  vi.mocked(runCall).mockRejectedValue(new Error('ssh is broken'));
  const { state, nodeAddresses } = (await finishedCluster()).cluster;
  const context = silentContext(state.path);
  const change = installAgentsChange(context, {
    targets: targetsOf(nodeAddresses, [], []),
    settings: { options: [], configFile: undefined, user: undefined },
    source: { kind: 'repository' },
    signal: new AbortController().signal,
    parallel: 1,
    resume: 'coordinator install --repo',
  });
  expect(resultOfChange(await runChange(context, change))).toHaveLength(3);
  expect(runCall).toHaveBeenCalledTimes(3);
  const steps = nodeAddresses.map(({ name }) => ({
    step: `install on ${name}`,
    outcome: 'failed',
    why: `${name}: ssh is broken`,
  }));
  expect((await readAuditLog(state)).records).toMatchObject([
    { action: 'install', outcome: 'failed', steps },
  ]);
});
