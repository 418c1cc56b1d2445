import { releaseUpgradeSuite } from './release-upgrade-suite.js';

await releaseUpgradeSuite();
