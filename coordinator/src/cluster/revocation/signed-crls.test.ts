import { revokedSerials } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import { appendAuditEntry } from '../../store/audit/audit.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { addRevocations } from '../../store/ca/ledger/ledger.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { crlSigningBlocker, sendSignedCrls } from './signed-crls.js';

it('sends each list again after a peer revocation, and reports an agent that cannot install it', async () => {
  const {
    state,
    nodes: [node, tooOld],
  } = await certifiedCluster();
  const serials = (list: string) => revokedSerials(Buffer.from(list, 'base64'));
  let installed: unknown;
  node.handlers['pki.revoked'] = ({ etcd, peer }) => {
    installed = [serials(etcd), serials(peer)];
    return {};
  };
  await appendAuditEntry(state, { action: 'state import', outcome: 'failed' });
  await appendAuditEntry(state, { action: 'enrol', outcome: 'ok' });
  for (const added of [{ etcd: ['01'] }, { peer: ['02'] }]) {
    await addRevocations(state, added);
    expect(await sendSignedCrls(state, [node.link, tooOld.link])).toMatchObject([
      { nodeAddress: { name: 'n1' } },
    ]);
  }
  expect(installed).toEqual([['01'], ['02']]);
  await appendAuditEntry(state, { action: loggedActions.stateRefresh, outcome: 'ok' });
  expect(await crlSigningBlocker(state)).toContain('may be incomplete');
});
