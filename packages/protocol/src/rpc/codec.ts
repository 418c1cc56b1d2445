/** Encodes and decodes the subset of JSON-RPC 2.0 that this protocol uses: integer IDs, no batches and no notifications. */
import * as z from 'zod';
import { rpcLimits } from './limits.js';

const envelope = { jsonrpc: z.literal('2.0'), id: z.int().min(0) };
const errorText = z.string().max(rpcLimits.messageCharsMax);

const request = z.strictObject({
  ...envelope,
  method: z.string().min(1).max(64),
  params: z.record(z.string(), z.unknown()),
});
const result = z.strictObject({ ...envelope, result: z.unknown() });
const failure = z.strictObject({
  ...envelope,
  error: z.strictObject({
    code: z.int(),
    message: errorText,
    data: z.strictObject({ hint: errorText }).optional(),
  }),
});

// The schemas are strict, so a message matches at most one of them.
const messageSchema = z.union([
  request.transform(({ jsonrpc: _, ...rest }) => ({ kind: 'request' as const, ...rest })),
  result.transform(({ jsonrpc: _, ...rest }) => ({ kind: 'result' as const, ...rest })),
  failure.transform(({ jsonrpc: _, ...rest }) => ({ kind: 'failure' as const, ...rest })),
]);
export type RpcMessage = z.infer<typeof messageSchema>;

/** Encodes a message as one frame. Throws a RangeError if it exceeds the frame size limit. */
export function encodeMessage({ kind: _, ...body }: RpcMessage): string {
  const text = JSON.stringify({ jsonrpc: '2.0', ...body });
  if (Buffer.byteLength(text) > rpcLimits.frameBytesMax)
    throw new RangeError('message exceeds the maximum frame size');
  return text;
}

/** Decodes a frame, or returns undefined if it is not a valid message. Never throws. */
export function decodeMessage(text: string, attachment?: Uint8Array): RpcMessage | undefined {
  if (Buffer.byteLength(text) > rpcLimits.frameBytesMax) return undefined;
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    return undefined;
  }
  const message = messageSchema.safeParse(body).data;
  if (attachment === undefined) return message;
  if (message?.kind === 'result')
    return { ...message, result: { ...(message.result as object), attachment } };
  return message?.kind === 'request' ? { ...message, params: { ...message.params, attachment } } : undefined;
}
