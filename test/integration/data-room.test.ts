/** Operator commands for keys and database space. */
import { rotatingEtcd } from '../support/index.js';
import { dataRoomRows } from '../worlds/loopback/data-room-rows.js';

dataRoomRows(rotatingEtcd('3.4.23'));
