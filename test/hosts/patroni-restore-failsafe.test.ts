import { patroniRestoreSuite } from './patroni-restore-suite.js';

await patroniRestoreSuite('failsafe');
