/** Recognizes the dates and times of systemd.time(7), and those that date, kubectl, syslog and snapshot names contain. */

export type TimeFields = Partial<
  Record<
    | 'weekday'
    | 'dayWord'
    | 'year'
    | 'month'
    | 'day'
    | 'hour'
    | 'minute'
    | 'second'
    | 'fraction'
    | 'meridiem'
    | 'zone',
    string
  >
>;

const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const months = 'January February March April May June July August September October November December'.split(
  ' ',
);
const dayWords = ['yesterday', 'today', 'tomorrow'];
const dayMs = 86_400_000;

const anyOf = (names: readonly string[]) => names.flatMap((name) => [name, name.slice(0, 3)]).join('|');
const weekday = `(?:(?<weekday>${anyOf(weekdays)}),? )?`;
const monthName = `(?<month>${anyOf(months)})`;
const namedDates = [`${monthName} (?<day>\\d\\d?),?`, `(?<day>\\d\\d?) ${monthName}`];
const clock =
  '(?<hour>\\d\\d?):(?<minute>\\d\\d?)(?::(?<second>\\d\\d?)(?:[.,](?<fraction>\\d+))?)?(?: ?(?<meridiem>[AP]M))?';
/** Go prints an abbreviation after the offset. */
const zone =
  '(?: ?(?<zone>[+-]\\d\\d(?::?\\d\\d)?|[A-Z][\\w/+-]*)(?:(?<=[+-]\\d{4}) (?:[A-Z]{3,5}|[+-]\\d+))?)?';

const formats = [
  `(?<year>\\d{4}|\\d\\d)-(?<month>\\d\\d?)-(?<day>\\d\\d?)(?:[T ]${clock}|(?= |Z|$))${zone}`,
  `(?<year>\\d{4})(?<month>\\d\\d)(?<day>\\d\\d)T(?<hour>\\d\\d)(?<minute>\\d\\d)(?<second>\\d\\d)${zone}`,
  `(?<dayWord>${dayWords.join('|')})(?: ${clock}|(?= |$))${zone}`,
  `${clock}${zone}`,
  ...namedDates.map((date) => `${date} (?<year>\\d{4}) ${clock}${zone}`),
  ...namedDates.map((date) => `${date} ${clock}${zone}(?: (?<year>\\d{4}))?`),
];

/** Throws RangeError if the text has none of the formats. Words must be separated by single spaces. */
export function parseTimeFields(text: string): TimeFields {
  for (const format of formats) {
    const fields = new RegExp(`^${weekday}${format}$`, 'i').exec(text)?.groups;
    if (fields !== undefined) return fields;
  }
  if (/^\d\d?(\/\d|\.\d\d?\.|-\d\d?-\d{4})/.test(text))
    throw new RangeError('The order of the day and the month is ambiguous. Use a date such as 2026-12-26.');
  throw new RangeError(
    'Expected a time such as 2026-12-26T10:04:05Z or "yesterday 14:00", an age such as 10m, or a revision.',
  );
}

/** Both `wallNowMs` and the result are wall clock times, as if they were UTC. Throws RangeError for an invalid date. */
export function wallClockMs(fields: TimeFields, wallNowMs: number): number {
  const date = new Date(dateMs(fields, wallNowMs));
  if (fields.weekday !== undefined && indexOfName(weekdays, fields.weekday) !== date.getUTCDay())
    throw new RangeError(
      `${date.toISOString().slice(0, 10)} is a ${weekdays[date.getUTCDay()]}, not ${fields.weekday}.`,
    );
  return date.getTime() + timeOfDayMs(fields);
}

function dateMs({ dayWord = 'today', year, month, day }: TimeFields, wallNowMs: number): number {
  if (month === undefined)
    return (Math.floor(wallNowMs / dayMs) + indexOfName(dayWords, dayWord) - 1) * dayMs;
  const monthIndex = /\d/.test(month) ? Number(month) - 1 : indexOfName(months, month);
  const date = new Date(Date.UTC(fullYear(year, monthIndex, new Date(wallNowMs)), monthIndex, Number(day)));
  if (date.getUTCMonth() !== monthIndex) throw new RangeError('Expected a time on a date that exists.');
  return date.getTime();
}

function fullYear(year: string | undefined, monthIndex: number, now: Date): number {
  // A log line from December may be pasted in January, but a date in the near future is a mistake.
  if (year === undefined) return now.getUTCFullYear() - (monthIndex - now.getUTCMonth() > 6 ? 1 : 0);
  if (year.length === 4) return Number(year);
  return Number(year) + (Number(year) < 69 ? 2000 : 1900);
}

function timeOfDayMs({
  hour = '0',
  minute = '0',
  second = '0',
  fraction = '',
  meridiem,
}: TimeFields): number {
  if (Number(hour) > (meridiem ? 12 : 23) || Number(minute) > 59 || Number(second) > 60)
    throw new RangeError('Expected a time of day from 00:00:00 to 23:59:59.');
  const hours = meridiem ? (Number(hour) % 12) + (/p/i.test(meridiem) ? 12 : 0) : Number(hour);
  const seconds = (hours * 60 + Number(minute)) * 60 + Number(second);
  return seconds * 1_000 + Number(fraction.padEnd(3, '0').slice(0, 3));
}

function indexOfName(names: readonly string[], start: string): number {
  return names.findIndex((name) => name.toLowerCase().startsWith(start.toLowerCase()));
}
