/**
 * Advice for each specific cause that makes an agent postpone self-healing. The causes are defined in
 * packages/protocol/src/conditions/causes.ts.
 */
import type { WaitCause } from '@etcd-agent/protocol';
import type { AdviceEntry } from '../advice-entry.js';
import { slowMemberAdvice } from '../slow-member.js';
import { maintenanceCauseAdvice } from './maintenance-causes.js';
import { linkDownAdvice } from './network-advice.js';
import { repairCauseAdvice } from './repair-causes.js';
import { startCauseAdvice } from './start-causes.js';

export const adviceByWaitCause: Readonly<Record<WaitCause, AdviceEntry>> = {
  linkDown: linkDownAdvice,
  slowDisk: slowMemberAdvice.slowDisk,
  slowCpu: slowMemberAdvice.slowCpu,
  slowNetwork: slowMemberAdvice.slowNetwork,
  slowLoad: slowMemberAdvice.slowLoad,
  ...repairCauseAdvice,
  ...maintenanceCauseAdvice,
  ...startCauseAdvice,
};
