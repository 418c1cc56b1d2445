/** Renews certificates that are due after another command has done its work, for states that no timer looks after. */
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { isRenewalDue, RenewChange } from '../../operations/certificates/renew.js';
import { resultOfChange, runChange } from '../../operations/runner/run-change.js';
import { renewalNotes } from './certs.js';

/** What the command has shown, with a word on the certificates. One that cannot be renewed now does not fail the command. */
export async function withRenewal(context: CommandContext, shown: View): Promise<View> {
  if ((shown.exit ?? 'ok') !== 'ok' || !(await isRenewalDue(context))) return shown;
  const noted = (...notes: string[]): View => ({ ...shown, notes: [...(shown.notes ?? []), ...notes] });
  try {
    const renewed = resultOfChange(
      await runChange(context, new RenewChange(context, { due: true, nodes: [] })),
    );
    return noted(
      `${renewed.certificates.length} certificates were renewed: two thirds of their life were over`,
      ...renewalNotes(renewed),
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return noted(`certificates are due and were not renewed: ${error.parts.what}`);
  }
}
