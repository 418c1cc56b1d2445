/**
 * Quorum recovery after two of three members are lost: wiped, killed, or with one host unreachable. The host tests
 * cover 3.4.23.
 */
import { rotatingEtcd } from '../support/index.js';
import { tellRecoverRows } from '../worlds/loopback/recover-rows.js';

tellRecoverRows(rotatingEtcd('3.5.30'), 3, 'all');
