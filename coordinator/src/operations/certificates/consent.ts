/** The prompt of the certificate and authentication commands, which do not use the runner. */
import type { CommandContext } from '../../base/context.js';
import { promptFor } from '../runner/confirm.js';
import { declined } from '../runner/run-change.js';

/** Throws Failure unless the operator confirms. */
export async function requireConsent(
  { terminal }: CommandContext,
  question: string,
  yes: boolean,
): Promise<void> {
  if (!yes && !(await promptFor({ question }, terminal))) throw declined();
}
