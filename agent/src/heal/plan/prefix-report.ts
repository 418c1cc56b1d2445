/** Formats the largest key prefixes for an event and for the coordinator's advice. */
import type { LargestPrefixes, PrefixUsage } from '@etcd-agent/etcd';
import { type DecisionEvidence, formatBytes, keyPrefixListLabel } from '@etcd-agent/protocol';

export interface PrefixReport {
  readonly text: string;
  /** The three largest prefixes as `prefix1` to `prefix3`, with their sizes as `usage1` to `usage3`. */
  readonly evidence: DecisionEvidence;
}

/** Leaves space for the rest of an event's message. */
const textLengthMax = 600;

export function prefixReport({ prefixes, complete }: LargestPrefixes): PrefixReport {
  if (prefixes.length === 0)
    return {
      text: complete ? 'there are no live keys' : 'the largest prefixes could not be measured',
      evidence: {},
    };
  const entries = prefixes.map((each) => `${each.prefix} (${usageText(each)})`);
  while (entries.join(', ').length > textLengthMax) entries.pop();
  return {
    text: `largest prefixes${complete ? '' : ' in an incomplete scan'} ${keyPrefixListLabel}${entries.join(', ')}`,
    evidence: Object.fromEntries(
      prefixes.slice(0, 3).flatMap((each, at) => [
        [`prefix${at + 1}`, each.prefix],
        [`usage${at + 1}`, usageText(each)],
      ]),
    ),
  };
}

function usageText({ keys, bytes, estimated }: PrefixUsage): string {
  return `${estimated ? 'about ' : ''}${formatBytes(bytes)} in ${keys} ${keys === 1 ? 'key' : 'keys'}`;
}
