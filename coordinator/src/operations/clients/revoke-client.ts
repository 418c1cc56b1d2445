/** Revokes client certificates and sends the revocation lists to the agents. */
import { readCertificate } from '@etcd-agent/pki';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { askAgents, type Silent, withAgents } from '../../cluster/core/ask-agents.js';
import { wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { audit } from '../../store/audit/audit.js';
import { type Issued, keepIssued, readIssued } from '../../store/ca/issued.js';
import { requireConsent } from '../certificates/consent.js';
import { makeRevocationLists } from '../certificates/revocation.js';

/** `which` is an application name or a serial number. */
export async function revokeClient(context: CommandContext, which: string, yes: boolean) {
  const cluster = await openCluster(context.stateDir);
  const { state } = cluster;
  const found = matching(await readIssued(state), which);
  if (found.length === 0)
    throw new Failure({
      exit: 'usage',
      what: `no certificate was issued as ${JSON.stringify(which)}`,
      ...refusals.noSuchClient(),
    });
  const names = [...new Set(found.map(({ name }) => name))];
  if ((await makeRevocationLists(state)) === undefined)
    throw new Failure({
      exit: 'refused',
      what: 'the keys of both CAs are elsewhere: this cluster has no list of revoked certificates',
      ...refusals.noLists(),
    });
  await requireConsent(context, `Have etcd turn away ${names.join(', ')}?`, yes);
  const silent = await state.whileLocked('coordinator certs revoke', async () => {
    const all = await readIssued(state);
    const revoked = matching(all, which);
    const revokedAt = new Date().toISOString();
    await keepIssued(
      state,
      all.map((each) =>
        revoked.includes(each) ? { ...each, revokedAt: each.revokedAt ?? revokedAt } : each,
      ),
    );
    const serials = revoked.map(({ certificate }) => readCertificate(certificate).serial);
    await audit(state, { action: 'certs revoke', outcome: 'ok', detail: { which, serials } });
    return tellAgents(cluster);
  });
  return { names, silent };
}

/** Those that do not act by it yet are silent. */
async function tellAgents(cluster: Cluster): Promise<readonly Silent[]> {
  const { state, nodeAddresses } = cluster;
  const lists = (await makeRevocationLists(state))!;
  const wanted = wantedNodes(nodeAddresses, await readClusterRecord(state));
  return withAgents(cluster, wanted, async (reached) => {
    const { silent } = await askAgents(reached, async (link) => {
      await link.call('pki.revoked', lists);
      const { pendingRestart } = await link.call('node.observe', { etcd: 'leave' });
      // It was started without a list, and looks for none.
      if (pendingRestart?.settings.includes('ETCD_CLIENT_CRL_FILE') === true)
        throw new Failure({
          exit: 'degraded',
          what: 'etcd reads such a list only after a restart',
          ...refusals.restartPending(),
        });
    });
    return silent;
  });
}

function matching(all: readonly Issued[], which: string): Issued[] {
  const serial = which.replaceAll(':', '').toLowerCase();
  return all.filter(
    ({ name, certificate }) =>
      name === which ||
      (/^[0-9a-f]{6,}$/.test(serial) && readCertificate(certificate).serial.startsWith(serial)),
  );
}
