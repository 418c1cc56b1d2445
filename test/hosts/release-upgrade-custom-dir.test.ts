/** The upgrade moves the archive only within a custom snapshot directory. */
import { releaseUpgradeSuite } from './release-upgrade-suite.js';

await releaseUpgradeSuite('/srv/etcd-backups');
