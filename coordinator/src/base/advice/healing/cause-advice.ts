/**
 * Advice for each specific cause that makes an agent postpone self-healing. The causes are defined in
 * packages/protocol/src/schemas/member/waits.ts.
 */
import type { WaitCause } from '@etcd-agent/protocol';
import type { Row } from '../row.js';
import { slowAdvice } from '../slow.js';
import { maintenanceCauseAdvice } from './maintenance-causes.js';
import { repairCauseAdvice } from './repair-causes.js';
import { startCauseAdvice } from './start-causes.js';

export const causeAdvice: Readonly<Record<WaitCause, Row>> = {
  slowDisk: slowAdvice.slowDisk,
  slowCpu: slowAdvice.slowCpu,
  slowNetwork: slowAdvice.slowNetwork,
  slowLoad: slowAdvice.slowLoad,
  ...repairCauseAdvice,
  ...maintenanceCauseAdvice,
  ...startCauseAdvice,
};
