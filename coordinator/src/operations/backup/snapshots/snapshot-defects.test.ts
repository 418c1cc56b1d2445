import type { StoredSnapshot } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { nodeAddresses } from '../../../testing/bootstrap-scenarios.js';
import { fakeLink } from '../../../testing/fake-agents.js';
import { checkDatabaseOnHost } from './snapshot-defects.js';

it('asks the agent for the uncertain signs of damage', async () => {
  const link = fakeLink(nodeAddresses(1)[0]!, {
    'snapshot.check': ({ withWarnings }) => ({ defect: null, ...(withWarnings && { warnings: ['a gap'] }) }),
  });
  const snapshot = { sha256: 'a'.repeat(64) } as StoredSnapshot;
  expect(await checkDatabaseOnHost(link, snapshot)).toEqual({
    defect: undefined,
    warnings: ['the database may be damaged: a gap'],
  });
});
