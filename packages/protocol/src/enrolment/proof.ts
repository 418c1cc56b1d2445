/**
 * Mutual authentication for enrolment. Each side sends an HMAC to prove that it knows the join token's secret without
 * revealing it. The HMAC key is bound to the TLS connection with exported keying material (RFC 5705, RFC 8446 section
 * 7.5), so a proof cannot be replayed on another connection. The two sides use different labels to prevent reflection
 * attacks.
 */
import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto';

/** The label that each side uses to export keying material from its TLS socket. */
export const tlsExporterLabel = 'EXPORTER-etcd-agent-enrolment-v1';
/** The number of bytes of keying material to export from the TLS connection. */
export const tlsExporterBytes = 32;

const info = 'etcd-agent enrolment v1';

export interface EnrolmentProofContext {
  readonly cluster: string;
  readonly node: string;
}

/**
 * Derives the enrolment key from the token's base64url secret with HKDF-SHA256, using the TLS connection's exported
 * keying material as the salt. Throws a RangeError if either input has the wrong length.
 */
export function enrolmentKey(secret: string, exporter: Uint8Array): Uint8Array {
  const secretBytes = Buffer.from(secret, 'base64url');
  if (secretBytes.length !== 16) throw new RangeError('the join token secret has the wrong length');
  if (exporter.length !== tlsExporterBytes)
    throw new RangeError('the TLS exporter value has the wrong length');
  return new Uint8Array(hkdfSync('sha256', secretBytes, exporter, info, 32));
}

/**
 * Computes the HMAC that proves the coordinator knows the join token's secret. The HMAC also covers the cluster name,
 * node name and agent CA. The coordinator sends its proof before the agent does.
 */
export function coordinatorProof(
  key: Uint8Array,
  context: EnrolmentProofContext,
  agentCaSha256: string,
): string {
  return hmac(key, ['coordinator', context.cluster, context.node, agentCaSha256]);
}

/**
 * Computes the HMAC that proves the agent knows the join token's secret. The agent sends this HMAC in response to the
 * coordinator's proof. The HMAC also covers the public key in the agent's CSR (as the hex SHA-256 of the SPKI).
 */
export function agentProof(key: Uint8Array, context: EnrolmentProofContext, publicKeySha256: string): string {
  return hmac(key, ['agent', context.cluster, context.node, publicKeySha256]);
}

/** Compares two hex-encoded proofs in constant time. */
export function proofsEqual(left: string, right: string): boolean {
  const a = Buffer.from(left, 'hex');
  const b = Buffer.from(right, 'hex');
  return a.length === 32 && b.length === 32 && timingSafeEqual(a, b);
}

// Computes an HMAC over the parts. Each part is prefixed with its length so that the encoding is unambiguous.
function hmac(key: Uint8Array, parts: readonly string[]): string {
  const mac = createHmac('sha256', key);
  for (const part of parts) {
    const bytes = Buffer.from(part, 'utf8');
    const length = Buffer.alloc(4);
    length.writeUInt32BE(bytes.length);
    mac.update(length).update(bytes);
  }
  return mac.digest('hex');
}
