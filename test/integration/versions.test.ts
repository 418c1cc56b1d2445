/** Bootstraps a cluster with a third of the supported etcd versions in each rotation. */
import { describe } from 'vitest';
import { etcdVersions } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { defineBootstrapTests } from '../worlds/loopback/bootstrap-tests.js';

describe.each(rotatingSample(etcdVersions, 3))('etcd %s', (version) => defineBootstrapTests(version));
