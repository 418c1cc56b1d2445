/** Resolves the connection to an unmanaged cluster from the options, the environment and the terminal. */
import {
  type ForeignClusterOptions,
  type ForeignConnection,
  resolveForeignConnection,
} from '../../../operations/adopt/connect/connection.js';
import { processTerminal } from '../../output/terminal.js';
import { promptWithoutEcho } from '../passphrase.js';

export function foreignConnectionFromFlags(options: ForeignClusterOptions): Promise<ForeignConnection> {
  return resolveForeignConnection(
    options,
    process.env,
    processTerminal().prompt === undefined ? undefined : promptWithoutEcho,
  );
}
