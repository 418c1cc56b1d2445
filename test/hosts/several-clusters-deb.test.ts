import { needs } from '../tools/needs.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import { distributionOnly } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { fiveHostNames } from './lab/paths.js';
import { defineSeveralClusterTests } from './lab/several-clusters.js';

if (needs('etcd 3.6.18', 'etcd 3.7.5'))
  await hostSuite(
    uninstallEtcdAndTools,
    (lab) =>
      defineSeveralClusterTests(lab, { kind: 'deb', install: 'apt-get install -y', prepare: async () => {} }),
    { names: fiveHostNames, equip: () => distributionOnly },
  );
