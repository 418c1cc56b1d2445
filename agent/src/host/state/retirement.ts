/** The record that takes the place of the member spec when a node leaves the topology. */
import { hexIdSchema, type MemberSpec, memberSpecSchema } from '@etcd-agent/protocol';
import * as z from 'zod';

export const retirementSchema = z.strictObject({
  at: z.iso.datetime(),
  /** The coordinator, or the agents that reported the removal. */
  by: z.string(),
  /** Differs from the ID in the spec if the member was ever repaired. */
  memberId: hexIdSchema,
  spec: memberSpecSchema,
});
export type Retirement = z.infer<typeof retirementSchema>;

/** The value of `by` from the start of a destruction until the un-enrolment. */
export const retiredByDestroy = 'coordinator destroy';

export function retirementAdvice({ by }: Pick<Retirement, 'by'>): string {
  return by === retiredByDestroy
    ? 'to finish, run the destroy command that the coordinator has printed'
    : addAgainAdvice;
}

const addAgainAdvice = 'to add it again, list it in the topology and run coordinator apply -f FILE';

export function retirementText({ at, by }: Pick<Retirement, 'at' | 'by'>): string {
  return `removed from the cluster (reported by ${by} at ${at}); etcd is stopped, and its data is kept`;
}

/** Returns the spec that identifies the data of the retired member. */
export function retiredMember({ spec, memberId }: Retirement): MemberSpec {
  return { ...spec, memberId };
}
