/**
 * Sends readiness, watchdog, stopping and status notifications to systemd (sd_notify(3)). The caller decides when to
 * send them. Uses `systemd-notify`, because Node.js does not support Unix datagram sockets. Before systemd 246, that
 * program exits without waiting, and systemd drops a message if it can no longer find the sender's unit.
 */
import {
  describeProgramResult,
  minimalEnvironment,
  type ProgramResult,
  runProgram,
} from '../process/run-program.js';
import { type CommandRunner, callSystemctl, Systemctl } from './systemctl.js';

/**
 * Timeout for systemd-notify. Must exceed the five seconds that the command may spend waiting for systemd to process
 * the message.
 */
const notifyTimeoutMs = 10_000;
/** Maximum length of an sd_notify value. The limit keeps the status text to one or two lines in `systemctl status`. */
const valueCharactersMax = 300;

export interface NotifySettings {
  /** The notification socket: a path, or `@` followed by an abstract socket name. */
  readonly socket: string;
  /**
   * The watchdog timeout. If the service sends no ping within this time, systemd kills it. Undefined if the watchdog is
   * disabled.
   */
  readonly watchdogMs: number | undefined;
}

/** The fields of one notification, such as `{ READY: '1', STATUS: 'healthy' }`. */
export type NotifyMessage = Readonly<Partial<Record<'READY' | 'WATCHDOG' | 'STOPPING' | 'STATUS', string>>>;

/** Only a message with a watchdog ping can be confirmed. */
export type NotifyDelivery = 'confirmed' | 'lost' | 'unknown';

/** Sends a notification to systemd, and returns whether it arrived. Rejects if it cannot be sent. */
export type ServiceNotifier = (message: NotifyMessage) => Promise<NotifyDelivery>;

/**
 * Reads the sd_notify settings from the environment. Returns undefined when not running under systemd, for example in
 * development or in a container.
 */
export function notifySettings(
  environment: Readonly<Record<string, string | undefined>>,
  pid: number,
): NotifySettings | undefined {
  const { NOTIFY_SOCKET: socket = '', WATCHDOG_USEC: limit = '', WATCHDOG_PID: watched = '' } = environment;
  if (!/^[/@]./.test(socket)) return undefined;
  const isForThisProcess = watched === '' || Number(watched) === pid;
  const watchdogMs = /^\d+$/.test(limit) && isForThisProcess ? Number(limit) / 1000 : 0;
  return { socket, watchdogMs: watchdogMs > 0 ? watchdogMs : undefined };
}

/**
 * Builds the systemd-notify arguments. Omits `--no-block`, which systemd 239 does not support. Strips newlines from
 * values, because a newline would start a new assignment.
 */
export function notifyArguments(message: NotifyMessage): readonly string[] {
  return Object.entries(message).map(([name, value]) => {
    const line = value.replace(/\p{Cc}+/gu, ' ').trim();
    const characters = [...line];
    const short =
      characters.length > valueCharactersMax
        ? `${characters.slice(0, valueCharactersMax - 1).join('')}…`
        : line;
    return `${name}=${short}`;
  });
}

/** @param unit the service whose main process this is */
export function systemdNotify(
  { socket }: NotifySettings,
  unit: string,
  run: (args: readonly string[], env: Readonly<Record<string, string>>) => Promise<ProgramResult> = runNotify,
  systemctl: CommandRunner = callSystemctl,
): ServiceNotifier {
  return async (message) => {
    // hrtime reads CLOCK_MONOTONIC, which systemd also uses for its timestamps.
    const sentMicroseconds = Number(process.hrtime.bigint() / 1_000n);
    const result = await run(notifyArguments(message), { ...minimalEnvironment, NOTIFY_SOCKET: socket });
    // To stop the service, systemd signals all of its processes, including this child.
    if (result.kind === 'signalled' && result.signal === 'SIGTERM') return 'unknown';
    if (result.kind !== 'exited' || result.code !== 0)
      throw new Error(describeProgramResult('systemd-notify', result));
    if (message.WATCHDOG === undefined) return 'unknown';
    return confirmPing(new Systemctl(unit, systemctl), sentMicroseconds);
  };
}

/** systemd handles notifications before queries, and records the time of a ping even if the watchdog is disabled. */
async function confirmPing(systemctl: Systemctl, sentMicroseconds: number): Promise<NotifyDelivery> {
  const shown = await systemctl.show(['MainPID', 'WatchdogTimestampMonotonic']);
  if (typeof shown === 'string' || Number(shown.get('MainPID')) !== process.pid) return 'unknown';
  return Number(shown.get('WatchdogTimestampMonotonic')) >= sentMicroseconds ? 'confirmed' : 'lost';
}

function runNotify(args: readonly string[], env: Readonly<Record<string, string>>): Promise<ProgramResult> {
  return runProgram('systemd-notify', args, { timeoutMs: notifyTimeoutMs, maxBytes: 64 * 1024, env });
}
