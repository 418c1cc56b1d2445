/** RPC methods for the agent and its spec, state and logs. */
import * as z from 'zod';
import { nameSchema } from '../enrolment/identity.js';
import { defineMethods } from '../rpc/method-table.js';
import { dependentUnitViewSchema } from '../schemas/host/dependent-units.js';
import { nodeObservationSchema } from '../schemas/member/node-observation.js';
import { instantSchema } from '../schemas/scalars.js';
import { memberSpecSchema } from '../schemas/spec/member-spec.js';

/** `name:password` and a newline. */
const etcdLoginSchema = z.strictObject({
  login: z
    .string()
    .regex(/^[\w-]{1,64}:[!-~]{16,72}\n$/)
    .nullable(),
});

/** Maximum bytes of log text per response. After JSON escaping, the response can be several times this size. */
export const logBytesMax = 512 * 1024;

/** Names the directories into which `coordinator destroy` moves files. */
export const destroyMarkSchema = z.string().regex(/^destroyed-[0-9TZ-]{1,40}$/);

/** Where a node's files are after `node.destroy` and `node.unenrol`. Null means that the node had none. */
export const destroyedNodeSchema = z.strictObject({
  data: z.string().nullable(),
  /** The part of `data` that is on a separate WAL disk. */
  wal: z.string().nullable(),
  snapshots: z.string().nullable(),
  newestSnapshot: z.strictObject({ path: z.string(), at: instantSchema }).nullable(),
  /** The directory that the topology names. Its files stay in place, because others may share it. */
  sharedSnapshots: z.string().nullable(),
  state: z.string(),
});
export type DestroyedNode = z.infer<typeof destroyedNodeSchema>;

export const nodeMethods = defineMethods({
  /**
   * Returns the agent's identity, version and spec generation. This is the coordinator's first call on every
   * connection. Receiving the call proves that enrolment succeeded, so the agent also invalidates its join token.
   */
  'agent.hello': {
    roles: ['coordinator'],
    params: z.strictObject({ coordinatorVersion: z.string() }),
    result: z.strictObject({
      cluster: nameSchema,
      node: nameSchema,
      version: z.string(),
      /** The agent's wall-clock time when it responded. */
      now: instantSchema,
      /** The highest spec generation that the agent has received, or 0 if no spec has been applied. */
      generation: z.int().min(0),
      /** Whether the node was removed from the topology. */
      isRetired: z.boolean().optional(),
    }),
  },
  /** For 0.6.0: returns `agentLevel`. Delete this method. */
  'agent.level': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ level: z.int().min(3) }),
  },
  /**
   * Returns the caller's source IP address as seen by this host. etcd checks this address against the SANs in the
   * caller's peer certificate.
   */
  'peer.whoami': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ node: nameSchema, sourceAddress: z.string() }),
  },
  /** Returns the host's current state. Pass `etcd: 'leave'` to skip querying etcd, which makes the call faster. */
  'node.observe': {
    roles: ['coordinator'],
    params: z.strictObject({ etcd: z.enum(['ask', 'leave']).optional() }),
    result: nodeObservationSchema,
  },
  /** Lists the systemd units that stop or restart together with etcd. */
  'node.dependents': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ units: z.array(dependentUnitViewSchema) }),
  },
  /**
   * Stops and disables etcd on a node that has left the topology, and sets its spec aside until it receives one again.
   * Refused if the agent's spec is newer than `generation`. Idempotent.
   */
  'node.retire': {
    roles: ['coordinator'],
    params: z.strictObject({ generation: z.int().min(1) }),
    result: z.strictObject({}),
  },
  /**
   * Retires the node, and moves its data and snapshots aside. A dry run only checks that this is possible. Idempotent.
   * `missingData` is the data directory, if it should have a member but has none.
   */
  'node.destroy': {
    roles: ['coordinator'],
    params: z.strictObject({ mark: destroyMarkSchema, dryRun: z.boolean() }),
    result: z.strictObject({ missingData: z.string().nullable(), moved: destroyedNodeSchema.nullable() }),
  },
  /** Follows `node.destroy`. Moves the agent's identity and state aside, and restarts the agent without them. */
  'node.unenrol': {
    roles: ['coordinator'],
    params: z.strictObject({ mark: destroyMarkSchema }),
    result: z.strictObject({}),
  },
  /** Stores the etcd user and password with which the agent logs in if etcd denies a call. Null removes them. */
  'login.set': { roles: ['coordinator'], params: etcdLoginSchema, result: z.strictObject({}) },
  /** Returns the stored login, so that a coordinator can recover its own copy. */
  'login.get': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: etcdLoginSchema,
    isResultStrict: true,
  },
  'spec.get': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ spec: memberSpecSchema.nullable() }),
    isResultStrict: true,
  },
  /** Saves the node spec and uses it to generate `etcd.conf` and the systemd drop-in. Does not start etcd. Idempotent. */
  'spec.apply': {
    roles: ['coordinator'],
    params: z.strictObject({ spec: memberSpecSchema }),
    result: z.strictObject({ changed: z.boolean() }),
  },
  /**
   * Like `spec.apply`, for an agent that has lost its spec. Refused unless the host still has the member's certificates
   * and a WAL with the member's IDs. The agent then verifies the disk and starts etcd, as after a reboot.
   */
  'spec.restore': {
    roles: ['coordinator'],
    params: z.strictObject({ spec: memberSpecSchema }),
    result: z.strictObject({ changed: z.boolean() }),
  },
  /**
   * Returns the end of a log for inclusion in a bug report. Private keys and the contents of etcd requests are redacted
   * before the log leaves the host.
   */
  'logs.read': {
    roles: ['coordinator'],
    params: z.strictObject({ of: z.enum(['agent', 'etcd']), bytesMax: z.int().min(1).max(logBytesMax) }),
    result: z.strictObject({ text: z.string() }),
  },
});
