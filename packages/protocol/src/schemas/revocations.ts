/** Revoked certificates are identified by serial number, the only field that etcd compares. */
import * as z from 'zod';

/** Lower-case hex without leading zero bytes. RFC 5280 allows 20 bytes, which some CAs exceed. */
export const serialSchema = z.string().regex(/^(00|(?!00)([0-9a-f]{2}){1,64})$/);

/** etcd parses the whole list for each connection. This many entries take less than 2 MiB. */
const serialsMax = 20_000;
const serials = z.array(serialSchema).max(serialsMax);

/** Separate revocation lists for the client port and the peer port. */
export const revocationsSchema = z.strictObject({ etcd: serials, peer: serials });
export type Revocations = z.infer<typeof revocationsSchema>;
