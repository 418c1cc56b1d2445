/** Bootstraps a cluster with every supported etcd version. */
import { describe } from 'vitest';
import { etcdVersions } from '../support/index.js';
import { tellMainJob } from '../worlds/loopback/main-job-rows.js';

describe.each(etcdVersions)('etcd %s', (version) => tellMainJob(version));
