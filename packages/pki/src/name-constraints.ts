/** Formats a nameConstraints extension (RFC 5280, 4.2.1.10) for display. Enforcement is left to the TLS libraries. */
import { children, DerError, readSingleTlv, type Tlv, tags } from './der-read.js';
import { formatIp } from './ip-address.js';
import { generalNameTags } from './oids.js';

/**
 * Formats name constraints for display. `isKnownToGo` is true if they use only the name types that Go supports: DNS
 * names, IP addresses, email addresses and URIs. Throws DerError if the extension is malformed.
 */
export function describeNameConstraints(value: Buffer): { text: string; isKnownToGo: boolean } {
  const groups = children(readSingleTlv(value, tags.sequence)).map((group) => ({
    kind: group.tag === tags.explicit0 ? 'permitted' : 'excluded',
    names: children(group).flatMap((subtree) => children(subtree).slice(0, 1)),
  }));
  return {
    text: groups.map(({ kind, names }) => `${kind}: ${names.map(nameText).join(', ')}`).join('; '),
    isKnownToGo: groups.every(({ names }) => names.every((name) => typeOf(name) !== undefined)),
  };
}

const directoryNameTag = 0xa4;

function typeOf({ tag }: Tlv): string | undefined {
  return Object.entries(generalNameTags).find(([, number]) => tag === (0x80 | number))?.[0];
}

function nameText(name: Tlv): string {
  const type = typeOf(name);
  if (type === undefined) return name.tag === directoryNameTag ? 'a directory name' : 'another name type';
  const { content } = name;
  if (type !== 'ip') return `${type.toUpperCase()}:${content.toString('latin1').replaceAll(/[^ -~]/g, '?')}`;
  const size = content.length / 2;
  if (size !== 4 && size !== 16) throw new DerError('an IP range is neither 8 nor 32 bytes long');
  const prefix = BigInt(`0x${content.toString('hex', size)}`)
    .toString(2)
    .replaceAll('0', '').length;
  return `IP:${formatIp(content.subarray(0, size))}/${prefix}`;
}
