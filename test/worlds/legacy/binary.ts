/** The etcd 3.2 that `npm run test:all` installs. Agents do not support it; it is only the source of a migration. */
import { join, resolve } from 'node:path';
import { repoRoot } from '../../support/programs.js';

export const legacyVersion = '3.2.17';
export const legacyEtcd = join(repoRoot, '.cache', 'legacy', `etcd-${legacyVersion}`);
export const cfssl = resolve(repoRoot, process.env.ETCD_AGENT_TEST_CFSSL ?? '.cache/cfssl/usr/bin/cfssl');
