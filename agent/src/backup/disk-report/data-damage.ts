/** Handles `disk.damage`, which tells a recovery whether this member can start on its data. */

import { databaseCheckKillSeconds, FileError, ignoreErrors } from '@etcd-agent/platform';
import type { DataDamage } from '@etcd-agent/protocol';
import type { Healer } from '../../heal/healer.js';
import { readWalEndPosition } from '../../heal/observe/local/local-facts.js';
import { corruptExitsMin } from '../../heal/plan/repair/rejoin-evidence.js';
import type { AgentHost } from '../../host/agent-host.js';

export async function findDataDamage(host: AgentHost, healer: Healer): Promise<DataDamage> {
  const database = await healer.checkDatabase(databaseCheckKillSeconds * 1_000);
  if (database?.kind === 'damaged')
    return { kind: 'database', reason: database.reason, override: database.override };
  const spec = await healer.spec();
  const { kind } = await host.services.observe();
  // A record that etcd is writing can look damaged.
  if (spec !== undefined && kind !== 'active' && kind !== 'activating') {
    const end = await readWalEndPosition(host, spec.etcd.dataDir).catch(ignoreErrors(FileError));
    if (end?.hasHole) return { kind: 'startsFail', reason: end.why };
  }
  const exits = healer.lastAssessment()?.observed.exits;
  if (exits === undefined || exits.corruptInARow < corruptExitsMin) return { kind: 'none' };
  return { kind: 'startsFail', reason: exits.text.slice(0, 300) };
}
