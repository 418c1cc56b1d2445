/** Installs etcd 3.2 for `npm run test:all`. */
import { installCondaProgram } from '../../support/conda-program.js';
import { legacyEtcd, legacyVersion } from './binary.js';

installCondaProgram(`etcd=${legacyVersion}`, 'etcd', legacyEtcd);
