/** Renders the unit of a temporary program, and parses the exit status that the unit records. */
import { join } from 'node:path';
import type { ProgramResult } from '../process/run-program.js';
import { conflictingVariables, proxyVariables } from '../services/excluded-variables.js';
import { escapeUnitPath } from '../systemd/unit-file.js';
import { baseSandboxSettings } from '../systemd/unit-sandbox.js';
import {
  environmentOf,
  type LauncherConfig,
  lowPriority,
  oomScoreAdjust,
  type TemporaryProgram,
} from './temporary-program.js';

/** The caller enforces the timeout. systemd does so this much later, in case the caller is gone. */
const graceSeconds = 30;
/** systemd reserves the exit codes from here on for failures to set up the process. */
const firstSetupCode = 200;
const execFailedCode = 203;

/** ProtectSystem=strict and ProtectHome= would block the start while /home is a hung network mount. */
const defaultSandbox: readonly string[] = [...baseSandboxSettings, 'ReadOnlyPaths=/'];

/** `Nice=` and the I/O level apply if the cgroup controllers are unavailable, and the weights apply otherwise. */
const lowPrioritySettings: readonly string[] = [
  `Nice=${lowPriority.nice}`,
  'IOSchedulingClass=best-effort',
  `IOSchedulingPriority=${lowPriority.ioLevel}`,
  `CPUWeight=${lowPriority.weight}`,
  `IOWeight=${lowPriority.weight}`,
];

/** The files of one run. `directory` and `input` are the mount points of the shared paths. */
export type TemporaryUnitPaths = Readonly<
  Record<'root' | 'directory' | 'input' | 'stdout' | 'stderr' | 'status', string>
>;

export function temporaryUnitPaths(runDir: string, name: string): TemporaryUnitPaths {
  const root = join(runDir, name);
  return {
    root,
    directory: join(root, 'directory'),
    input: join(root, 'input'),
    stdout: join(root, 'stdout'),
    stderr: join(root, 'stderr'),
    status: join(root, 'status'),
  };
}

export function runtimeUnitPath(name: string): string {
  return join('/run/systemd/system', `${name}.service`);
}

/** @param managerVariables the names of the environment variables that systemd passes to every service */
export function renderTemporaryUnit(
  name: string,
  { runDir, user, priority }: LauncherConfig,
  program: TemporaryProgram,
  managerVariables: readonly string[],
): string {
  const { binary, args, timeoutMs, directory, input, sandbox = defaultSandbox } = program;
  const paths = temporaryUnitPaths(runDir, name);
  const environment = environmentOf(program, paths);
  // Inherited variables may refer to the real member's paths and addresses.
  const inherited = [...sandbox, ...managerVariables].join(' ').match(/\bETCD\w+/g) ?? [];
  const foreign = new Set(
    [...conflictingVariables, ...inherited].filter((each) => environment[each] === undefined),
  );
  const recordExit = 'echo "$EXIT_CODE $EXIT_STATUS" >"$1"; rm -f "$2"';
  return [
    '[Unit]',
    'Description=Temporary program of etcd-agent',
    'CollectMode=inactive-or-failed',
    '[Service]',
    'Type=oneshot',
    ...sandbox,
    ...(user === undefined ? [] : [`User=${user.name}`, 'Group=']),
    ...(directory === undefined ? [] : [`BindPaths=${quote(directory)}:${quote(paths.directory)}`]),
    ...(input === undefined ? [] : [`BindReadOnlyPaths=${quote(input)}:${quote(paths.input)}`]),
    `OOMScoreAdjust=${oomScoreAdjust}`,
    ...(priority === 'low' ? lowPrioritySettings : []),
    ...Object.entries(environment).map(([key, value]) => `Environment=${quote(`${key}=${value}`)}`),
    `UnsetEnvironment=${[...proxyVariables, ...foreign].join(' ')}`,
    // The caller reports failures, so the dash keeps them from also appearing as failed units.
    `ExecStart=${commandLine([`-${binary}`, ...args(paths)])}`,
    `ExecStopPost=-+/bin/sh -c ${commandLine([recordExit, 'sh', paths.status, runtimeUnitPath(name)])}`,
    `StandardOutput=file:${escapeUnitPath('runDir', paths.stdout)}`,
    `StandardError=file:${escapeUnitPath('runDir', paths.stderr)}`,
    `TimeoutStartSec=${Math.ceil(timeoutMs / 1000) + graceSeconds}`,
    'KillSignal=SIGKILL',
    '',
  ].join('\n');
}

/** Parses the status file. Returns undefined if the unit recorded no exit. */
export function parseExitStatus(
  text: string,
  output: Pick<ProgramResult, 'stdout' | 'stderr'>,
): ProgramResult | undefined {
  const [, kind, status] = /^(exited|killed|dumped) (\S+)\n$/.exec(text) ?? [];
  if (kind === undefined) return undefined;
  if (kind !== 'exited') return { kind: 'signalled', signal: `SIG${status}` as NodeJS.Signals, ...output };
  const code = Number(status);
  if (code < firstSetupCode) return { kind: 'exited', code, ...output };
  const cause =
    code === execFailedCode ? "etcd's user cannot execute it" : 'systemd cannot set up its sandbox';
  const message = `${cause} (status ${code}); see journalctl -u 'etcd-temporary-*'`;
  return { kind: 'notStarted', code: 'ENOEXEC', message, ...output };
}

function commandLine(words: readonly string[]): string {
  return words.map((word) => quote(word).replaceAll('$', () => '$$')).join(' ');
}

/** Arguments can come from the network, so a word must never end its quotes or its line, or expand a specifier. */
function quote(word: string): string {
  const escaped = word.replace(/["\\\p{Cc}]/gu, (character) =>
    Buffer.from(character).toString('hex').replace(/../g, '\\x$&'),
  );
  return `"${escaped.replaceAll('%', '%%')}"`;
}
