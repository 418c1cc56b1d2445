/** The production code that the simulation runs. */
import { archiveCore } from '@etcd-agent/agent';
import { recoveryWindows } from '@etcd-agent/coordinator';

export const agent: Awaited<ReturnType<typeof archiveCore>> = await archiveCore();
export const coordinator: Awaited<ReturnType<typeof recoveryWindows>> = await recoveryWindows();
