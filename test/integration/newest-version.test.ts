/** The bootstrap tests on the newest etcd. */
import { etcdVersions } from '../support/index.js';
import { tellMainJob } from '../worlds/loopback/main-job-rows.js';

tellMainJob(etcdVersions.at(-1)!);
