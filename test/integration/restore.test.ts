/** A full cluster restore and its undo, with the coordinator killed at every step. */
import { rotatingEtcd } from '../support/index.js';
import { tellRestoreRows } from '../worlds/loopback/restore-rows.js';

tellRestoreRows(rotatingEtcd('3.4.23'));
