/** Advice about the agents' copies of the state directory. */
import { shellQuote } from './shell-quote.js';
import { coordinator } from './suggested-commands.js';

/**
 * `path` is the copy on the host at `address`. The command can be repeated, and leaves the state directory in place if
 * the recovery file is missing or the download fails.
 */
export function newerCopyAdvice(
  stateDir: string,
  address: string,
  path: string,
  recoveryFile = 'FILE',
): string {
  const host = address.includes(':') ? `[${address}]` : address;
  const download = `scp ${shellQuote(`root@${host}:${path}`)} newer.state`;
  const moveAside = `mv ${shellQuote(stateDir)} ${shellQuote(stateDir)}.$(date +%s)`;
  return [
    `ls ${shellQuote(recoveryFile)} && ${download} && { ${moveAside}; ${coordinator()} state import newer.state --recovery-file ${shellQuote(recoveryFile)}; }`,
    'after a key rotation, use the newest recovery file; afterward, delete the moved directory, which has CA keys',
    `or, to give up the changes in that copy: ${coordinator()} backup state --discard-newer`,
  ].join('\n');
}
