/** Operator commands for keys and database space. */
import { rotatingEtcd } from '../support/index.js';
import { defineMaintenanceTests } from '../worlds/loopback/maintenance-tests.js';

defineMaintenanceTests(rotatingEtcd('3.4.23'));
