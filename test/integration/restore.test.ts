/** A full cluster restore and its undo, with the coordinator killed at every step. */
import { rotatingEtcd } from '../support/index.js';
import { defineRestoreTests } from '../worlds/loopback/restore-tests.js';

defineRestoreTests(rotatingEtcd('3.4.23'));
