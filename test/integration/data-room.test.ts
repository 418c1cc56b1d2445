/** What operators do to keys and to room. */
import { rotatingEtcd } from '../support/index.js';
import { dataRoomRows } from '../worlds/loopback/data-room-rows.js';

dataRoomRows(rotatingEtcd('3.4.23'));
