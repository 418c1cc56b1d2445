/** Translates the output of `replayShellBlock` into what a reader of the manual would see. */
import { hostAddresses } from './paths.js';

/** Removes the terminal's echo of the answer that was typed ahead, and uses the manual's addresses, in which etcd0 is 10.0.0.1. */
export function asInManual(printed: string): string {
  return Object.values(hostAddresses).reduce(
    (text, address, at) => replaceAddress(text, address, `10.0.0.${at + 1}`),
    printed.replace(/^y\r?\n/, ''),
  );
}

/** In a table, the next column must stay in place. */
function replaceAddress(text: string, address: string, shown: string): string {
  const cell = new RegExp(`${address.replaceAll('.', '\\.')}(:\\d+)?(?= [ |])`, 'g');
  return text
    .replace(cell, (whole) => whole.replace(address, shown).padEnd(whole.length))
    .replaceAll(address, shown);
}
