/** Lists the state files whose damage needs an operator. The agent rebuilds all others. */
import { join } from 'node:path';
import { FileError } from '@etcd-agent/platform';
import { uploadConfigSchema, webhookConfigSchema } from '@etcd-agent/protocol';
import type * as z from 'zod';
import { readTakeoverJournal } from '../../adopt/journal.js';
import { caKeyRecordFile } from '../../certificates/ca-key-files.js';
import { checkClientCertificate, checkLogin } from '../../certificates/client-certificate.js';
import type { AgentHost } from '../../host/agent-host.js';
import { HealStore } from '../../host/state/heal-store.js';
import { StateError, StateFile } from '../../host/state/state-file.js';
import { AgentStore } from '../../host/state/store.js';
import { packageInstallFile } from '../../member/install/install-package.js';

/** Returns one error for each file that is damaged or unreadable. Bypasses the running agent's caches. */
export async function checkStateFiles(
  host: Pick<AgentHost, 'files' | 'paths'>,
): Promise<(StateError | FileError)[]> {
  const { files, paths } = host;
  const store = new AgentStore(files, paths);
  const heal = new HealStore(files, paths);
  const readSecret = (name: string, schema: z.ZodType) =>
    new StateFile(files, join(paths.keysDir, name), {
      schema,
      onDamage: 'fail',
      afterLoss: 'then run coordinator apply -f FILE',
    }).read();
  const results = await Promise.allSettled([
    store.identity(),
    store.joinToken(),
    store.spec(),
    store.dataDirRecord(),
    store.trial(),
    store.pendingEnrolment(),
    heal.read(),
    heal.journal(),
    heal.observations(),
    readTakeoverJournal(host),
    caKeyRecordFile(host).read(),
    packageInstallFile(host).read(),
    checkClientCertificate(host),
    checkLogin(host),
    readSecret('s3.json', uploadConfigSchema),
    readSecret('webhook.json', webhookConfigSchema),
  ]);
  const errors = new Map<string, StateError | FileError>();
  for (const result of results) {
    if (result.status === 'fulfilled') continue;
    const error: unknown = result.reason;
    if (!(error instanceof StateError || error instanceof FileError)) throw error;
    errors.set(error.path, error);
  }
  return [...errors.values()];
}
