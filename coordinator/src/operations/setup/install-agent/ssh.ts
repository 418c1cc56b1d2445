/**
 * Runs ssh and scp from the PATH, using the operator's configuration (keys, ssh-agent, jump hosts, known hosts). Adds
 * only the options needed for unattended, parallel use. Password authentication is not supported, and host keys are
 * always verified.
 */
import { type ProgramResult, runProgram } from '@etcd-agent/platform';
import { checkedRemoteArgs, quoteForDisplay } from './remote-shell.js';

export interface SshSettings {
  /**
   * Extra `-o` options for ssh and scp. These are passed before the defaults, because ssh uses the first value given
   * for each option.
   */
  readonly options: readonly string[];
  readonly configFile: string | undefined;
  readonly user: string | undefined;
}

/** An IP address, a host name or an alias from the operator's ssh configuration. */
export type SshHost = string;

/** A single ssh or scp invocation. */
export interface SshCall {
  readonly program: 'ssh' | 'scp';
  readonly args: readonly string[];
  /**
   * The data to send on stdin. `joinToken` is a placeholder: the actual token is supplied when the command runs, so it
   * never appears in printed commands.
   */
  readonly input:
    | { readonly kind: 'none' }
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
  // ssh joins the arguments with spaces, which is safe because none needs quoting.
  const args = ['-T', '-x', ...commonArguments(settings), '--', host, ...checkedRemoteArgs(words)];
  return { program: 'ssh', args, input, msMax };
}

/** Builds an scp upload command. `from` must be absolute, or scp would treat any text before a colon as a host name. */
export function scpCall(
  host: SshHost,
  settings: SshSettings,
  from: string,
  to: string,
  msMax: number,
): SshCall {
  const args = [...commonArguments(settings), '--', from, `${bracketed(host)}:${checkedRemoteArgs([to])[0]}`];
  return { program: 'scp', args, input: { kind: 'none' }, msMax };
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
    // Do not start a ControlMaster process, because it would hold our stdio pipes open after the command exits. ssh
    // still reuses an existing master connection.
    'ControlMaster=no',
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

/** Wraps an IPv6 address in brackets, as scp requires. Preserves any `user@` prefix. */
function bracketed(host: SshHost): string {
  const at = host.lastIndexOf('@');
  const name = host.slice(at + 1);
  return name.includes(':') ? `${host.slice(0, at + 1)}[${name}]` : host;
}

/** Runs an ssh or scp command and waits for it to exit. Kills the process if `signal` is aborted. Never rejects. */
export function runSshCall(
  { program, args, input, msMax }: SshCall,
  joinToken: string,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const text = input.kind === 'script' ? input.text : input.kind === 'joinToken' ? `${joinToken}\n` : '';
  return runProgram(program, args, { timeoutMs: msMax, env: ownEnvironment(), input: text, signal });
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
  return ['ssh', ...given, host].map(quoteForDisplay).join(' ');
}

/** Formats an ssh or scp invocation for pasting into a shell. Any script is included as a here-document. */
export function formatSshCall({ program, args, input }: SshCall): string {
  const line = [program, ...args].map(quoteForDisplay).join(' ');
  if (input.kind === 'script') return `${line} <<'SCRIPT'\n${input.text}SCRIPT`;
  return input.kind === 'joinToken' ? `${line}    # the join token is passed on standard input` : line;
}
