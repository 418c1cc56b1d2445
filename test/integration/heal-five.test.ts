/** Five members: two fail at once, and one fails while another is unresponsive. */
import { rotatingEtcd } from '../support/index.js';
import { tellFiveRows } from '../worlds/loopback/five-rows.js';

tellFiveRows(rotatingEtcd('3.5.30'));
