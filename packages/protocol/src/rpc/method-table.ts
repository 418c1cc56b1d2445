/** The structure of an RPC method table and the types derived from it. */
import * as z from 'zod';
import type { CallerRole } from '../enrolment/identity.js';
import { rpcLimits } from './limits.js';

interface MethodDefinition {
  readonly roles: readonly CallerRole[];
  readonly params: z.ZodType;
  readonly result: z.ZodType;
  /**
   * Makes the caller reject unknown fields in the result, instead of dropping them. For enrolment, and for a record that the
   * caller stores or sends on, because a dropped field may have restricted something.
   */
  readonly isResultStrict?: true;
}
export type MethodTable = Readonly<Record<string, MethodDefinition>>;

/** Type-checks an RPC method table without widening its type. Returns the table unchanged. */
export function defineMethods<T extends MethodTable>(table: T): T {
  return table;
}

export type RpcParams<T extends MethodTable, M extends keyof T> = z.infer<T[M]['params']>;
export type RpcResult<T extends MethodTable, M extends keyof T> = z.infer<T[M]['result']>;

/** The handlers for a method table. A missing handler is a compile error. */
export type RpcHandlers<T extends MethodTable, Context> = {
  readonly [M in keyof T]: (params: RpcParams<T, M>, context: Context) => Promise<RpcResult<T, M>>;
};

/** PEM text, with a size limit that is enforced before parsing. */
export const pemSchema = z.string().min(1).max(rpcLimits.requestPemBytesMax).startsWith('-----BEGIN ');
