/**
 * A full cluster restore and its undo, with the coordinator killed at every step. etcd 3.4.23 cannot raise the revision,
 * so undo moves the previous data directories back. restore-away.test.ts covers the versions that can.
 */
import { defineRestoreTests } from '../worlds/loopback/restore-tests.js';

defineRestoreTests('3.4.23');
