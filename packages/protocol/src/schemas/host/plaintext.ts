/** The connections that an agent reports before a member's client port is closed. */
import * as z from 'zod';
import { portSchema } from '../scalars.js';

export const plaintextConnectionsMax = 2_000;

const socketAddress = z.strictObject({ address: z.string().max(100), port: portSchema });

export const plaintextConnectionsSchema = z.strictObject({
  /** Established connections to the running etcd's client listeners, excluding those that etcd opened itself. */
  incoming: z
    .array(
      z.strictObject({
        local: socketAddress,
        remote: socketAddress,
        /** Whether the listener also serves https. In that case, the connection may use either scheme. */
        isShared: z.boolean(),
      }),
    )
    .max(plaintextConnectionsMax),
  /** The local addresses of the agent's own connections. */
  own: z.array(socketAddress).max(plaintextConnectionsMax),
});
export type PlaintextConnections = z.infer<typeof plaintextConnectionsSchema>;
