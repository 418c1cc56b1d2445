/**
 * Lost, corrupt, truncated and rolled-back data on etcd 3.3.25, which has no learners. The host tests cover the same on
 * 3.4.23.
 */
import { rotatingEtcd } from '../support/index.js';
import { defineDataTests } from '../worlds/loopback/data-tests.js';

defineDataTests(rotatingEtcd('3.3.25', '3.7.5', '3.6.18'), { swapped: true });
