/** Five members: two fail at once, and one fails while another is unresponsive. */
import { rotatingEtcd } from '../support/index.js';
import { defineFiveMemberTests } from '../worlds/loopback/five-member-tests.js';

defineFiveMemberTests(rotatingEtcd('3.5.30', '3.7.5', '3.4.23'));
