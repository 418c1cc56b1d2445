/** Raises `databaseLocked`. etcd waits for the lock on its database without exiting, so it only appears to be starting. */
import { stat } from 'node:fs/promises';
import type { ActiveConditions } from '../../heal/active-conditions.js';
import type { HealAssessment } from '../../heal/assessment.js';
import type { AgentHost } from '../../host/agent-host.js';
import { databasePath } from '../../member/data/read-database.js';
import { lockHolderPid } from '../../member/data/scan-database.js';
import { summarizeService } from '../../member/service/summarize-service.js';

/** Longer than a normal start. */
const startMsMin = 5_000;

/** Call this with each assessment of the healing loop. It never rejects. */
export async function checkDatabaseLock(
  { services, log }: Pick<AgentHost, 'services' | 'log'>,
  conditions: ActiveConditions,
  { spec, observed: { service, own } }: HealAssessment,
): Promise<void> {
  const isStarted = service.kind === 'active' || service.kind === 'activating';
  if (!isStarted || service.hasServed || own.kind === 'answers') return conditions.clear('databaseLocked');
  if (service.upMs < startMsMin) return;
  const path = databasePath(spec.etcd.dataDir);
  try {
    const holder = await lockHolderPid(await stat(path, { bigint: true }));
    const { pid } = summarizeService(await services.observeCached());
    if (holder === undefined || pid === undefined || holder === pid) conditions.clear('databaseLocked');
    else conditions.raise('databaseLocked', `process ${holder} has locked ${path}`, { pid: holder });
  } catch (error) {
    log.debug({ err: error }, 'cannot check the database lock');
    // Other conditions report a missing database or service.
    conditions.clear('databaseLocked');
  }
}
