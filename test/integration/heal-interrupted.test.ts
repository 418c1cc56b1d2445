/** Interrupted repairs: the agent, etcd or both are killed at every stage. */
import { rotatingEtcd } from '../support/index.js';
import { tellInterruptedRows } from '../worlds/loopback/interrupted-rows.js';

tellInterruptedRows(rotatingEtcd('3.5.30'));
