/** The entry point of a separate bundle, because loading the whole agent takes longer than checking 100 MB. */
import { handleImplicitExits } from '@etcd-agent/platform/exit';
import { runDatabaseWorker } from './member/data/scan-database.js';

handleImplicitExits();
void runDatabaseWorker();
