/** The systemd units on a host that have `Requires=`, `BindsTo=` or `PartOf=` on etcd.service, directly or indirectly. */
import * as z from 'zod';

/** How long a unit may take to start again after etcd. This exceeds systemd's default start timeout of 90 s. */
export const dependentStartMsMax = 120_000;

export const dependentUnitViewSchema = z.strictObject({
  name: z.string().max(256),
  state: z.enum(['running', 'changing', 'stopped', 'failed', 'masked']),
  /** Whether it stops even if the agent stops etcd without propagating the stop. */
  isBound: z.boolean(),
  /** The progress of starting it again after etcd's last stop. */
  restart: z.enum(['none', 'pending', 'failed']),
});
export type DependentUnitView = z.infer<typeof dependentUnitViewSchema>;
