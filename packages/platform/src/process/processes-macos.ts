/** Identifies processes on macOS, where /proc is not available. Implements only what the coordinator's file locks need. */
import { runProgram } from './run-program.js';

const callMsMax = 5_000;

async function outputOf(program: string, args: readonly string[]): Promise<string | undefined> {
  const result = await runProgram(program, args, {
    timeoutMs: callMsMax,
    maxBytes: 4096,
    env: { PATH: '/usr/bin:/bin:/usr/sbin:/sbin', LC_ALL: 'C', TZ: 'UTC' },
  });
  return result.kind === 'exited' && result.code === 0 ? result.stdout.trim() : undefined;
}

/** Process start time in Unix seconds, or undefined if the process has exited or is a zombie. */
export async function processStartSeconds(pid: number): Promise<number | undefined> {
  const [state = 'Z', ...started] = (
    (await outputOf('ps', ['-o', 'state=,lstart=', '-p', String(pid)])) ?? ''
  ).split(/\s+/);
  const atMs = Date.parse(`${started.join(' ')} UTC`);
  return state.startsWith('Z') || Number.isNaN(atMs) ? undefined : atMs / 1_000;
}

/** Returns an ID that changes on every reboot. Throws if the ID is unavailable. */
export async function bootSessionId(): Promise<string> {
  const id = await outputOf('sysctl', ['-n', 'kern.bootsessionuuid']);
  if (id === undefined) throw new Error('cannot read kern.bootsessionuuid with sysctl');
  return id;
}
