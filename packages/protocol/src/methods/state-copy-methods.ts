/** RPC methods for the agent's copy of the coordinator's state. The copy is an export that the agent cannot decrypt. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { sha256Schema } from '../schemas/scalars.js';

/** An export is ASCII, and must fit into one message. */
export const stateCopyBytesMax = 3.5 * 1024 ** 2;

/** Identifies the state inside a copy. The coordinator increments `counter` whenever `digest` changes. */
export const stateVersionSchema = z.strictObject({ counter: z.int().min(1), digest: sha256Schema });
export type StateVersion = z.infer<typeof stateVersionSchema>;

const copyTextSchema = z.string().min(1).max(stateCopyBytesMax);

export const stateCopyMethods = defineMethods({
  /** `version` is null if the file is missing or is not what the coordinator sent. */
  'stateCopy.describe': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ version: stateVersionSchema.nullable(), path: z.string() }),
  },
  'stateCopy.read': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ text: copyTextSchema.nullable() }),
  },
  /** Refused unless `replaces` is the stored version, so that no copy is lost to a concurrent coordinator. */
  'stateCopy.write': {
    roles: ['coordinator'],
    params: z.strictObject({
      text: copyTextSchema,
      version: stateVersionSchema,
      replaces: stateVersionSchema.nullable(),
    }),
    result: z.strictObject({}),
  },
});
