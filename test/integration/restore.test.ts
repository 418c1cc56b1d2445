/** A restore of a whole cluster, there and back, killed at every step. */
import { rotatingEtcd } from '../support/index.js';
import { tellRestoreRows } from '../worlds/loopback/restore-rows.js';

tellRestoreRows(rotatingEtcd('3.4.23'));
