/** Processes that end, hang or have lost their files, and what is left alone. */
import { rotatingEtcd } from '../support/index.js';
import { tellProcessRows } from '../worlds/loopback/process-rows.js';

tellProcessRows(rotatingEtcd('3.7.5'));
