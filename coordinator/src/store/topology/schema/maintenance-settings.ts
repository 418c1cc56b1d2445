/** The topology's `maintenance:` section. If it is omitted, the agents never compact, defragment or disarm NOSPACE. */
import {
  type MaintenancePolicy,
  maintenancePolicySchema,
  timeOfDayPattern,
  weekdays,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import { exactSizeText } from '../../../base/sizes.js';
import { sizeSchema } from './quantities.js';

const policy = maintenancePolicySchema.shape;

const notTime = 'is not a time of day in the form HH:MM, such as "02:30"; use "00:00" for midnight';
const timeOfDay = z
  .custom<string>((text) => typeof text === 'string' && timeOfDayPattern.test(text), {
    error: ({ input }) => (input === undefined ? 'is required' : notTime),
    abort: true,
  })
  .meta({ type: 'string', pattern: timeOfDayPattern.source });

function wholeNumber({ minValue, maxValue }: z.ZodNumber, message: string) {
  return z
    .custom<number>(
      (value) => Number.isInteger(value) && Number(value) >= minValue! && Number(value) <= maxValue!,
      message,
    )
    .meta({ type: 'integer', minimum: minValue!, maximum: maxValue! });
}

const windowSchema = z
  .strictObject({
    days: z
      .array(z.enum(weekdays))
      .min(1, 'must name at least one day; to open the window every day, remove the key')
      .max(weekdays.length, 'must name each day at most once')
      .transform((days) => weekdays.filter((day) => days.includes(day)))
      .prefault([...weekdays])
      .describe('Days on which the window opens.'),
    from: timeOfDay.describe('Time at which the window opens, such as "22:00".'),
    to: timeOfDay.describe(
      'Time at which the window closes. If it is not later than from, it is on the next day.',
    ),
    timeZone: z
      .string()
      .refine(isTimeZone, 'is not an IANA time zone name such as UTC or Europe/Berlin')
      .default('UTC')
      .describe('IANA time zone of the window.'),
  })
  .refine(({ from, to }) => from !== to || from === '00:00', {
    path: ['to'],
    error: 'must differ from the start of the window; for whole days, set both times to "00:00"',
  });

const notRetention =
  'is neither auto nor a number of revisions from 1 to 1000000000; to disable emergency compaction, remove the key';

export const maintenanceSchema = z
  .strictObject({
    minReclaimableBytes: sizeSchema({ min: policy.minReclaimableBytes.unwrap().minValue!, example: '100MiB' })
      .prefault(exactSizeText(policy.minReclaimableBytes.parse(undefined)))
      .describe('A member is defragmented if this much space and minReclaimablePercent can be reclaimed.'),
    minReclaimablePercent: wholeNumber(
      policy.minReclaimablePercent.unwrap(),
      'is not a whole number from 1 to 99; write 50 for 50 %',
    )
      .default(policy.minReclaimablePercent.parse(undefined))
      .describe('Reclaimable share of the database file that defragmentation requires.'),
    window: windowSchema
      .optional()
      .describe(
        'When routine defragmentation may start. If omitted: at any time, but never with fewer than three members.',
      ),
    emergencyRetention: z
      .union(
        [wholeNumber(policy.emergencyRetention.unwrap().options[0], notRetention), z.literal('auto')],
        notRetention,
      )
      .meta({ range: '`auto`, or 1 to 1000000000' })
      .optional()
      .describe(
        'Revisions of history to keep when the database is near its quota. auto keeps 1000, or none if they fill the quota. Limits data restore --revision. If omitted, the agents never compact.',
      ),
  })
  .optional();
export type MaintenanceSettings = z.infer<typeof maintenanceSchema>;

/** Converts the settings to the policy sent to agents. A policy is also valid as settings. */
export function maintenancePolicy(settings: NonNullable<MaintenanceSettings>): MaintenancePolicy {
  return maintenancePolicySchema.parse(settings);
}

/** Offsets such as +02:00 are rejected, because only some Node.js versions accept them. */
function isTimeZone(timeZone: string): boolean {
  if (timeZone === 'UTC') return true;
  if (!/^[A-Za-z][\w/+-]{0,63}$/.test(timeZone)) return false;
  try {
    new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions();
    return true;
  } catch {
    return false;
  }
}
