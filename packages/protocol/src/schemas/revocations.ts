/** Schemas for revocation lists. Certificates are identified by serial number, the only field that etcd compares. */
import * as z from 'zod';

/**
 * A certificate serial number in lowercase hex, without leading zero bytes. Up to 64 bytes are accepted, because some
 * CAs exceed the RFC 5280 limit of 20.
 */
export const serialSchema = z.string().regex(/^(00|(?!00)([0-9a-f]{2}){1,64})$/);

/** Maximum number of entries in a CRL. etcd parses the file on every new connection, so the limit keeps it under 2 MiB. */
const serialsMax = 20_000;
const serials = z.array(serialSchema).max(serialsMax);

/** Separate revocation lists for the client port and the peer port. */
export const revocationsSchema = z.strictObject({ etcd: serials, peer: serials });
export type Revocations = z.infer<typeof revocationsSchema>;
