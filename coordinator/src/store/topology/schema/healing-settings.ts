/**
 * The topology's `healing:` section, which expresses the agent policy in human-readable units. Limits and defaults come
 * from the protocol schema, so the agents accept any settings that pass validation here.
 */
import { type HealingPolicy, healingPolicySchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { durationText, parseDuration } from '../../../base/durations.js';
import { exactSizeText } from '../../../base/sizes.js';
import { durationSchema, sizeSchema } from './quantities.js';

const policy = healingPolicySchema.shape;

/** Maps each topology key to its policy field and user-facing description. */
const durations = {
  watch: ['watchMs', 'How long an agent observes the cluster after startup before it may begin a repair.'],
  evidence: ['evidenceMs', 'How long a fault must persist before a repair begins.'],
  hang: ['hangMs', 'How long etcd may be unresponsive before it is restarted.'],
  hangUptime: [
    'hangUptimeMs',
    'Grace period for etcd to catch up after startup before it can be considered hung.',
  ],
  stopped: ['stoppedMs', 'How long to wait before restarting etcd after a manual stop.'],
  removed: ['removedMs', 'How long to wait before re-adding a manually removed member.'],
  orphan: ['orphanMs', 'How long to wait before removing an unstarted member whose node is unreachable.'],
  replace: ['replaceMs', 'How long a member must be inactive before a reinstalled host can replace it.'],
  hold: ['holdMs', 'A failure within this time after a repair counts as a repeated failure.'],
  joinStall: [
    'joinStallMs',
    'How long a joining member may make no progress before it is removed and re-added.',
  ],
  quarantine: [
    'quarantineMs',
    'How long to keep the data that a repair quarantined. The newest copy and the data from before the last repair are always kept.',
  ],
} as const satisfies Record<string, readonly [keyof HealingPolicy, string]>;
type DurationKey = keyof typeof durations;

function durationOf(key: DurationKey) {
  const [field, reason] = durations[key];
  const bounds = policy[field].unwrap();
  return durationSchema({
    min: bounds.minValue ?? 0,
    max: bounds.maxValue!,
    example: '500ms, 10s, 15m, 24h or 7d',
  })
    .default(durationText(policy[field].parse(undefined)))
    .describe(reason);
}

const slowBounds = policy.slowMs.unwrap();

export const healingSchema = z
  .strictObject({
    mode: policy.mode.describe(
      'Set to heal to repair automatically, or watch to report decisions without acting on them.',
    ),
    watch: durationOf('watch'),
    evidence: durationOf('evidence'),
    hang: durationOf('hang'),
    hangUptime: durationOf('hangUptime'),
    stopped: durationOf('stopped'),
    removed: durationOf('removed'),
    orphan: durationOf('orphan'),
    replace: durationOf('replace'),
    hold: durationOf('hold'),
    repairsPerDayMax: policy.repairsPerDayMax.describe(
      'Automatic repair of a node stops after this many repairs in 24 hours were each followed by another failure within the hold time.',
    ),
    joinStall: durationOf('joinStall'),
    quarantine: durationOf('quarantine'),
    quarantineBytesMax: sizeSchema({ min: 0, example: '16GiB' })
      .prefault(exactSizeText(policy.quarantineBytesMax.parse(undefined)))
      .describe('Maximum size of quarantined data per node, excluding the copies that are always kept.'),
    // These keys have no default here, because one would change the digest of the specs in existing cluster records.
    slowThreshold: durationSchema({
      min: slowBounds.minValue ?? 0,
      max: slowBounds.maxValue!,
      example: '100ms or 1s',
    })
      .optional()
      .describe(
        'A member is slow if its latency stays above this limit for 30 seconds. The default is 100ms.',
      ),
    moveSlowLeader: policy.moveSlowLeader.describe(
      'Set to false to leave leadership with a slow leader. By default, it moves to a faster member.',
    ),
  })
  .prefault({});
export type HealingSettings = z.infer<typeof healingSchema>;

/** Converts the settings to the policy sent to agents. */
export function healingPolicy(settings: HealingSettings): HealingPolicy {
  const { mode, repairsPerDayMax, quarantineBytesMax, slowThreshold, moveSlowLeader } = settings;
  const entries = Object.entries(durations) as [DurationKey, readonly [keyof HealingPolicy, string]][];
  const inMs = Object.fromEntries(entries.map(([key, [field]]) => [field, parseDuration(settings[key])]));
  return healingPolicySchema.parse({
    mode,
    repairsPerDayMax,
    quarantineBytesMax,
    ...inMs,
    ...(slowThreshold === undefined ? {} : { slowMs: parseDuration(slowThreshold) }),
    ...(moveSlowLeader === undefined ? {} : { moveSlowLeader }),
  });
}

/** The inverse of `healingPolicy`. */
export function healingSettings(sent: HealingPolicy): HealingSettings {
  const { mode, repairsPerDayMax, quarantineBytesMax, slowMs, moveSlowLeader } = sent;
  const texts = Object.entries(durations).map(([key, [field]]) => [key, durationText(sent[field])]);
  return healingSchema.parse({
    mode,
    repairsPerDayMax,
    quarantineBytesMax,
    ...Object.fromEntries(texts),
    ...(slowMs === undefined ? {} : { slowThreshold: durationText(slowMs) }),
    ...(moveSlowLeader === undefined ? {} : { moveSlowLeader }),
  });
}
