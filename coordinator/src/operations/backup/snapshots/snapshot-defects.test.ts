import { capabilityLevels, type StoredSnapshot } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { nodeAddresses } from '../../../testing/bootstrap-scenarios.js';
import { fakeLink } from '../../../testing/fake-agents.js';
import { checkDatabaseOnHost } from './snapshot-defects.js';

it.each([
  [capabilityLevels.snapshotWarnings, ['the database may be damaged: a gap']],
  [capabilityLevels.snapshotWarnings - 1, []],
])('an agent of level %i is asked for warnings only if it accepts that request', async (level, warnings) => {
  const link = fakeLink(nodeAddresses(1)[0]!, {
    'agent.level': () => ({ level }),
    'snapshot.check': ({ withWarnings }) => ({ defect: null, ...(withWarnings && { warnings: ['a gap'] }) }),
  });
  const snapshot = { sha256: 'a'.repeat(64) } as StoredSnapshot;
  expect(await checkDatabaseOnHost(link, snapshot)).toEqual({ defect: undefined, warnings });
});
