/** A host whose clock is far off refuses certificates and tokens that are good: the difference is what a person has to know. */
import { refusals } from '../../base/advice/refusals.js';
import { ageText } from '../../base/durations.js';
import type { FailureParts } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Certificates begin five minutes before they are made: a clock that is less off than that refuses none. */
const offMsMax = 5 * 60_000;

/** `offsetMs`: the agent's clock less this host's. Undefined: the clocks are no reason for a refusal. */
export function clockParts(
  { name }: Pick<NodeAddress, 'name'>,
  offsetMs: number | undefined,
): FailureParts | undefined {
  if (offsetMs === undefined || Math.abs(offsetMs) < offMsMax) return undefined;
  const difference = `${ageText(Math.abs(offsetMs))} ${offsetMs < 0 ? 'behind' : 'ahead of'}`;
  return {
    exit: 'identity',
    what: `the clock of ${name} is ${difference} that of this host, so its agent refuses certificates and tokens`,
    ...refusals.clockOff({ node: name }),
  };
}
