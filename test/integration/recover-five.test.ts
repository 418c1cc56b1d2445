/** Quorum recovery after three of five members are wiped. */
import { describe } from 'vitest';
import { rotatingEtcd } from '../support/index.js';
import { tellRecoverRows } from '../worlds/loopback/recover-rows.js';

describe('five members', () => tellRecoverRows(rotatingEtcd('3.5.30'), 5, 'wiped'));
