import { needs } from '../tools/needs.js';
import { dnf, emulateEl8, publishRpms } from './lab/el8.js';
import { hostSuite } from './lab/host-suite.js';
import { fiveHostNames } from './lab/paths.js';
import { defineSeveralClusterTests, type PackageFormat } from './lab/several-clusters.js';

const format: PackageFormat = {
  kind: 'rpm',
  install: 'dnf install -y --releasever=8',
  async prepare(host) {
    await publishRpms(host);
    await dnf(host, 'install', 'distribution');
  },
};

if (needs('etcd 3.6.18', 'etcd 3.7.5'))
  await hostSuite(emulateEl8, (lab) => defineSeveralClusterTests(lab, format), {
    names: fiveHostNames,
    equip: () => ({ layers: ['dnf'], checkout: 'no' }),
    release: 'bookworm',
  });
