/** Reports clock skew that would cause a host to reject valid certificates and tokens. */
import { refusals } from '../../base/advice/refusals.js';
import { ageText } from '../../base/durations.js';
import type { FailureParts } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Certificates are backdated by five minutes, so they tolerate up to five minutes of clock skew. */
const offMsMax = 5 * 60_000;

/**
 * Builds the error to show when an agent rejects a certificate or token because of clock skew. `offsetMs` is the
 * agent's time minus the local time. Returns undefined if the offset is unknown or too small to explain the rejection.
 */
export function clockSkewFailureParts(
  { name }: Pick<NodeAddress, 'name'>,
  offsetMs: number | undefined,
): FailureParts | undefined {
  if (offsetMs === undefined || Math.abs(offsetMs) < offMsMax) return undefined;
  const difference = `${ageText(Math.abs(offsetMs))} ${offsetMs < 0 ? 'behind' : 'ahead of'}`;
  return {
    exit: 'identity',
    what: `the clock on ${name} is ${difference} this host's clock, so its agent rejects certificates and tokens`,
    ...refusals.clockOff({ node: name }),
  };
}
