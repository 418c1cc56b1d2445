/** Renews certificates that are due after another command has done its work, for states that no timer looks after. */
import { isDue, readCertificate } from '@etcd-agent/pki';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { renewCertificates } from '../../operations/certificates/renew.js';
import { StateDir } from '../../store/state/state-dir.js';
import { renewalNotes } from './certs.js';

/** What the command has shown, with a word on the certificates. One that cannot be renewed now does not fail the command. */
export async function withRenewal(context: CommandContext, shown: View): Promise<View> {
  if ((shown.exit ?? 'ok') !== 'ok') return shown;
  const state = await StateDir.open(context.stateDir);
  const operator = await state.text('admin', 'etcd-client.pem');
  // It is as old as those on the nodes: while it is not due, no agent has to be asked.
  if (operator === undefined || !isDue(readCertificate(operator), new Date())) return shown;
  const noted = (...notes: string[]): View => ({ ...shown, notes: [...(shown.notes ?? []), ...notes] });
  try {
    const renew = () => renewCertificates(context, { all: false, nodes: [] });
    const renewed = await state.whileLocked('coordinator certs renew', renew);
    return noted(
      `${renewed.certificates.length} certificates were renewed: two thirds of their life were over`,
      ...renewalNotes(renewed),
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return noted(`certificates are due and were not renewed: ${error.parts.what}`);
  }
}
