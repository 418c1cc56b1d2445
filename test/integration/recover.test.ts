/**
 * Quorum recovery after two of three members are lost: wiped, killed, or with one host unreachable. The host tests
 * cover 3.4.23.
 */
import { rotatingEtcd } from '../support/index.js';
import { defineRecoverTests } from '../worlds/loopback/recover-tests.js';

defineRecoverTests(rotatingEtcd('3.5.30'), 3, 'all');
