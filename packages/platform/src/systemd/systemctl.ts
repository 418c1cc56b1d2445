/**
 * Controls a unit through systemctl. All systemctl and journalctl calls go through this module. Each call has a fixed
 * argument list and a timeout, and runs non-interactively without a shell.
 */
import {
  describeProgramResult,
  minimalEnvironment,
  type ProgramResult,
  runProgram,
} from '../process/run-program.js';
import { ServiceError } from '../services/service-manager.js';
import { parseSystemctlShow, type UnitProperties } from './systemctl-show.js';

export const systemctlTimeoutMs = 10_000;
/**
 * Timeout for commands that trigger a daemon-reload. A reload runs all systemd generators and can take a long time on
 * slow hosts.
 */
export const reloadTimeoutMs = 60_000;

export type CommandRunner = (args: readonly string[], timeoutMs: number) => Promise<ProgramResult>;

export class Systemctl {
  constructor(
    private readonly unit: string,
    readonly call: CommandRunner,
  ) {}

  /** Runs a systemctl command and throws a ServiceError if it fails. `operation` names the action in the error message. */
  async act(operation: string, args: readonly string[], timeoutMs = systemctlTimeoutMs): Promise<void> {
    const result = await this.call(args, timeoutMs);
    if (result.kind === 'exited' && result.code === 0) return;
    const detail = describeProgramResult(`systemctl ${args.join(' ')}`, result);
    throw new ServiceError(operation, detail, result.kind === 'timedOut');
  }

  /** Returns the unit's properties, or an error message if they cannot be read. */
  async show(properties: readonly string[]): Promise<UnitProperties | string> {
    const args = ['show', '--no-pager', '-p', properties.join(','), this.unit];
    const result = await this.call(args, systemctlTimeoutMs);
    return result.kind === 'exited' && result.code === 0
      ? parseSystemctlShow(result.stdout)
      : describeProgramResult('systemctl show', result);
  }
}

export function callSystemctl(args: readonly string[], timeoutMs: number): Promise<ProgramResult> {
  return runProgram('systemctl', args, { timeoutMs, maxBytes: 256 * 1024, env: minimalEnvironment });
}

/** Asks systemd to reboot the host. Returns before the reboot starts. */
export async function rebootHost(): Promise<void> {
  const result = await callSystemctl(['reboot'], systemctlTimeoutMs);
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Error(describeProgramResult('systemctl reboot', result));
}
