/** Interrupted repairs: the agent, etcd or both are killed at every stage. */
import { rotatingEtcd } from '../support/index.js';
import { defineInterruptedRepairTests } from '../worlds/loopback/interrupted-repair-tests.js';

defineInterruptedRepairTests(rotatingEtcd('3.5.30'));
