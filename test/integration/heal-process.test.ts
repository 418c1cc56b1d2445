/** etcd processes that exit, hang or lose their files, and cases that need no action. */
import { rotatingEtcd } from '../support/index.js';
import { tellProcessRows } from '../worlds/loopback/process-rows.js';

tellProcessRows(rotatingEtcd('3.7.5'));
