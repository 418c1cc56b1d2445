/** etcd processes that exit, hang or lose their files, and cases that need no action. */
import { rotatingEtcd } from '../support/index.js';
import { defineProcessTests } from '../worlds/loopback/process-tests.js';

defineProcessTests(rotatingEtcd('3.7.5'));
