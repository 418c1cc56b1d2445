/** The production code that the simulation runs. */
import { loadArchiveCore } from '@etcd-agent/agent';
import { loadRecoveryWindows } from '@etcd-agent/coordinator';

export const agentModules: Awaited<ReturnType<typeof loadArchiveCore>> = await loadArchiveCore();
export const coordinatorModules: Awaited<ReturnType<typeof loadRecoveryWindows>> =
  await loadRecoveryWindows();
