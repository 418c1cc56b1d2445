/** Quorum recovery after three of five members are wiped. */
import { describe } from 'vitest';
import { rotatingEtcd } from '../support/index.js';
import { defineRecoverTests } from '../worlds/loopback/recover-tests.js';

describe('five members', () => defineRecoverTests(rotatingEtcd('3.5.30'), 5, 'wiped'));
