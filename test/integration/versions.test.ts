/** Bootstraps a cluster with every supported etcd version. */
import { describe } from 'vitest';
import { etcdVersions } from '../support/index.js';
import { defineBootstrapTests } from '../worlds/loopback/bootstrap-tests.js';

describe.each(etcdVersions)('etcd %s', (version) => defineBootstrapTests(version));
