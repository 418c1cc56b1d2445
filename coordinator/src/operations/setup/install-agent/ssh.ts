/**
 * Runs ssh from the PATH, using the operator's configuration (keys, ssh-agent, jump hosts, known hosts). Adds
 * only the options needed for unattended, parallel use. Password authentication is not supported, and host keys are
 * always verified.
 */

import { readFile } from 'node:fs/promises';
import type { ProgramResult } from '@etcd-agent/platform';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { checkedRemoteArgs } from './remote-shell.js';
import { runOverSharedConnection } from './shared-connection.js';

export interface SshSettings {
  /**
   * Extra `-o` options for ssh. These are passed before the defaults, because ssh uses the first value given
   * for each option.
   */
  readonly options: readonly string[];
  readonly configFile: string | undefined;
  readonly user: string | undefined;
}

/** An IP address, a host name or an alias from the operator's ssh configuration. */
export type SshHost = string;

/** A single remote command. */
export interface SshCall {
  /** The ssh options and the destination. */
  readonly connection: readonly string[];
  /** ssh joins these words with spaces, which is safe because none needs quoting. */
  readonly command: readonly string[];
  /**
   * The data to send on stdin. `joinToken` is a placeholder: the actual token is supplied when the command runs, so it
   * never appears in printed commands.
   */
  readonly input:
    | { readonly kind: 'file'; readonly path: string }
    | { readonly kind: 'script'; readonly text: string }
    | { readonly kind: 'joinToken' };
  readonly msMax: number;
}

/** A script prints this line first, so that its output can be separated from that of the account's login scripts. */
const outputMarker = 'etcd-agent-output';
const scriptPreamble = `exec 2>&1; echo ${outputMarker}\n`;

/** Builds the ssh command that runs one of the scripts in scripts.ts on the host. */
export function sshScriptCall(
  host: SshHost,
  settings: SshSettings,
  script: {
    readonly text: string;
    readonly words?: readonly string[];
    readonly before?: readonly string[];
    readonly msMax: number;
  },
): SshCall {
  const words = [...(script.before ?? []), 'sh', '-s', '--', ...(script.words ?? [])];
  return sshCall(host, settings, words, { kind: 'script', text: scriptPreamble + script.text }, script.msMax);
}

export function sshCall(
  host: SshHost,
  settings: SshSettings,
  words: readonly string[],
  input: SshCall['input'],
  msMax: number,
): SshCall {
  const connection = ['-T', '-x', ...commonArguments(settings), '--', host];
  return { connection, command: checkedRemoteArgs(words), input, msMax };
}

function commonArguments({ options, configFile, user }: SshSettings): string[] {
  const defaultOptions = [
    // Disable prompts, because several connections run in parallel.
    'BatchMode=yes',
    ...options,
    // Enforce host key checking even if the operator's ssh configuration file disables it.
    'StrictHostKeyChecking=yes',
    // Omit the server's login banner, but not ssh's errors.
    'LogLevel=ERROR',
    // ssh refuses to run our command if the operator's configuration names another.
    'RemoteCommand=none',
    'ConnectTimeout=10',
    // Detect a dead connection within 30 seconds, even during package installation.
    'ServerAliveInterval=10',
    'ServerAliveCountMax=3',
    // Disable any port forwarding in the operator's ssh configuration. It is not needed, and parallel connections would
    // compete for the same ports.
    'ClearAllForwardings=yes',
    ...(user === undefined ? [] : [`User=${user}`]),
  ];
  return [
    ...(configFile === undefined ? [] : ['-F', configFile]),
    ...defaultOptions.flatMap((option) => ['-o', option]),
  ];
}

/** Runs a remote command and waits for it to exit. Kills ssh if `signal` is aborted. Rejects only if it cannot read a file. */
export async function runSshCall(
  { connection, command, input, msMax }: SshCall,
  joinToken: string,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const options = {
    timeoutMs: msMax,
    env: ownEnvironment(),
    input: await readInput(input, joinToken),
    signal,
  };
  return runOverSharedConnection(connection, command, options);
}

async function readInput(input: SshCall['input'], joinToken: string): Promise<string | Uint8Array> {
  switch (input.kind) {
    case 'file':
      return readFile(input.path);
    case 'script':
      return input.text;
    case 'joinToken':
      return `${joinToken}\n`;
  }
}

/** Returns what the remote command printed. If it is a script that has started, login output is omitted. */
export function remoteOutput({ stdout, stderr }: ProgramResult): string {
  const markerLine = `${outputMarker}\n`;
  const at = stdout.indexOf(markerLine);
  return at === -1 ? `${stdout}\n${stderr}` : stdout.slice(at + markerLine.length);
}

/**
 * Returns the environment for ssh. The operator's variables are passed through so that ssh-agent works. Messages are
 * forced to English, because errors are classified by their text.
 */
function ownEnvironment(): Record<string, string> {
  const entries = Object.entries(process.env).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return { ...Object.fromEntries(entries), LC_ALL: 'C' };
}

/** Returns an ssh command that the operator can run to connect to the host with the same settings. */
export function manualSshCommand(host: SshHost, { options, configFile, user }: SshSettings): string {
  const given = [
    ...(configFile === undefined ? [] : ['-F', configFile]),
    ...[...options, ...(user === undefined ? [] : [`User=${user}`])].flatMap((option) => ['-o', option]),
  ];
  return ['ssh', ...given, host].map(shellQuote).join(' ');
}

/** Formats a call for pasting into a shell, where it opens its own connection. A script becomes a here-document. */
export function formatSshCall({ connection, command, input }: SshCall): string {
  const line = ['ssh', ...connection, ...command].map(shellQuote).join(' ');
  switch (input.kind) {
    case 'file':
      return `${line} <${shellQuote(input.path)}`;
    case 'script':
      return `${line} <<'SCRIPT'\n${input.text}SCRIPT`;
    case 'joinToken':
      return `${line}    # the join token is passed on standard input`;
  }
}
