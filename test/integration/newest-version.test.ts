/** The bootstrap tests on the newest etcd. */
import { etcdVersions } from '../support/index.js';
import { defineBootstrapTests } from '../worlds/loopback/bootstrap-tests.js';

defineBootstrapTests(etcdVersions.at(-1)!);
