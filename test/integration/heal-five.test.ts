/** Five members: two broken at once, and one broken beside a silent one. */
import { rotatingEtcd } from '../support/index.js';
import { tellFiveRows } from '../worlds/loopback/five-rows.js';

tellFiveRows(rotatingEtcd('3.5.30'));
