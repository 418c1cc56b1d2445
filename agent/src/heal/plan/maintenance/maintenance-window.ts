/** Evaluates the maintenance window in its own time zone, so that it follows daylight saving time. */
import { type MaintenanceWindow, weekdays } from '@etcd-agent/protocol';

export function formatMaintenanceWindow({ days, from, to, timeZone }: MaintenanceWindow): string {
  return `${days.length === weekdays.length ? 'daily' : days.join(', ')} ${from}-${to} ${timeZone}`;
}

/** Returns undefined if this runtime does not know the time zone. */
export function isWindowOpen(
  { days, from, to, timeZone }: MaintenanceWindow,
  wallMs: number,
): boolean | undefined {
  const local = timeZone === 'UTC' ? utcTime(wallMs) : zonedTime(wallMs, timeZone);
  if (local === undefined) return undefined;
  const opensOn = (day: number) => days.includes(weekdays.at(day)!);
  const opens = minutesOf(from);
  const closes = minutesOf(to);
  if (opens < closes) return opensOn(local.day) && opens <= local.minutes && local.minutes < closes;
  return (opensOn(local.day) && opens <= local.minutes) || (opensOn(local.day - 1) && local.minutes < closes);
}

interface LocalTime {
  /** An index into `weekdays`. */
  readonly day: number;
  readonly minutes: number;
}

const minutesPerDay = 24 * 60;

/** Avoids `Intl`, which loads several megabytes of locale data. */
function utcTime(wallMs: number): LocalTime {
  const minutes = Math.floor(wallMs / 60_000);
  const day = (Math.floor(minutes / minutesPerDay) + weekdays.indexOf('thu')) % weekdays.length;
  return { day, minutes: minutes % minutesPerDay };
}

/** Formatters are cached because each one holds native memory that the garbage collector frees late. */
const formats = new Map<string, Intl.DateTimeFormat>();

function zonedTime(wallMs: number, timeZone: string): LocalTime | undefined {
  try {
    const format =
      formats.get(timeZone) ??
      new Intl.DateTimeFormat('en-US', {
        timeZone,
        weekday: 'short',
        hour: '2-digit',
        minute: '2-digit',
        hourCycle: 'h23',
      });
    formats.set(timeZone, format);
    const parts = Object.fromEntries(format.formatToParts(wallMs).map(({ type, value }) => [type, value]));
    return {
      day: (weekdays as readonly string[]).indexOf(parts.weekday!.toLowerCase()),
      minutes: minutesOf(`${parts.hour}:${parts.minute}`),
    };
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function minutesOf(time: string): number {
  const [hours, minutes] = time.split(':').map(Number);
  return hours! * 60 + minutes!;
}
