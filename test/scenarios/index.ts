/** All scenarios, shared by every world. */
import { agentScenarios } from './agent-faults.js';
import { changeScenarios } from './change-faults.js';
import { dataScenarios } from './data-faults.js';
import { membershipScenarios } from './membership-faults.js';
import { operationScenarios } from './operation-faults.js';
import { processScenarios } from './process-faults.js';
import { quorumScenarios } from './quorum-faults.js';
import type { FaultScenario } from './scenario.js';

export const scenarios: readonly FaultScenario[] = [
  ...processScenarios,
  ...dataScenarios,
  ...membershipScenarios,
  ...quorumScenarios,
  ...agentScenarios,
  ...operationScenarios,
  ...changeScenarios,
];
