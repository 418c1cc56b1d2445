import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeMessage, encodeMessage, type RpcMessage } from './codec.js';
import { rpcLimits } from './limits.js';

// Normalize values through JSON, which turns -0 into 0, for example.
const json = fc.jsonValue().map((value) => JSON.parse(JSON.stringify(value)) as unknown);
const id = fc.nat();
const text = fc.string({ maxLength: 200 });
const messages: fc.Arbitrary<RpcMessage> = fc.oneof(
  fc.record({
    kind: fc.constant('request' as const),
    id,
    method: fc.string({ minLength: 1, maxLength: 64 }),
    params: fc.dictionary(
      fc.string().filter((key) => key !== '__proto__'),
      json,
    ),
  }),
  fc.record({ kind: fc.constant('result' as const), id, result: json }),
  fc.record({
    kind: fc.constant('failure' as const),
    id,
    error: fc.oneof(
      fc.record({ code: fc.integer(), message: text }),
      fc.record({ code: fc.integer(), message: text, data: fc.record({ hint: text }) }),
    ),
  }),
);

const request = { jsonrpc: '2.0', id: 1, method: 'node.observe', params: {} };

describe('a message', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(messages, (message) => {
        expect(decodeMessage(encodeMessage(message))).toEqual(message);
      }),
    );
  });

  it('can have an attachment unless it is a failure', () => {
    const attachment = Uint8Array.of(0, 255);
    expect(decodeMessage(JSON.stringify(request), attachment)).toMatchObject({ params: { attachment } });
    expect(decodeMessage(encodeMessage({ kind: 'result', id: 1, result: {} }), attachment)).toMatchObject({
      result: { attachment },
    });
    expect(
      decodeMessage(encodeMessage({ kind: 'failure', id: 1, error: { code: 1, message: '' } }), attachment),
    ).toBeUndefined();
  });

  it('cannot be encoded if it exceeds the frame size limit', () => {
    const result = 'x'.repeat(rpcLimits.frameBytesMax);
    expect(() => encodeMessage({ kind: 'result', id: 1, result })).toThrow(RangeError);
  });

  it('is measured in bytes, not characters, against the frame size limit', () => {
    const frame = (letters: number) => JSON.stringify({ jsonrpc: '2.0', id: 1, result: 'é'.repeat(letters) });
    expect(decodeMessage(frame(1000))).toBeDefined();
    expect(decodeMessage(frame(rpcLimits.frameBytesMax / 2))).toBeUndefined();
  });
});

describe('decoding an invalid frame', () => {
  it('returns undefined for arbitrary text and never throws', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string({ unit: 'binary' }), fc.json()), (frame) => {
        expect(decodeMessage(frame)).toBeUndefined();
      }),
    );
  });

  it.each([
    ['a batch', [request]],
    ['a notification', { jsonrpc: '2.0', method: 'x', params: {} }],
    ['JSON-RPC 1.0', { ...request, jsonrpc: '1.0' }],
    ['a string id', { ...request, id: '1' }],
    ['a null id', { ...request, id: null }],
    ['a negative id', { ...request, id: -1 }],
    ['an id above the safe integer range', { ...request, id: 2 ** 53 }],
    ['a fractional id', { ...request, id: 1.5 }],
    ['an empty method', { ...request, method: '' }],
    ['a method name of 65 characters', { ...request, method: 'm'.repeat(65) }],
    ['a request without params', { jsonrpc: '2.0', id: 1, method: 'x' }],
    ['positional params', { ...request, params: [1] }],
    ['a request that also has a result', { ...request, result: 1 }],
    [
      'a result that also has an error',
      { jsonrpc: '2.0', id: 1, result: 1, error: { code: 1, message: '' } },
    ],
    ['an unknown key', { ...request, sender: 'coordinator' }],
    [
      'an error with unknown data',
      { jsonrpc: '2.0', id: 1, error: { code: 1, message: '', data: { stack: '' } } },
    ],
    ['an oversized error message', { jsonrpc: '2.0', id: 1, error: { code: 1, message: 'x'.repeat(4001) } }],
  ])('rejects %s', (_what, body) => {
    expect(decodeMessage(JSON.stringify(body))).toBeUndefined();
  });

  it('does not throw on JSON nested 100,000 levels deep', () => {
    const deep = '['.repeat(100_000) + ']'.repeat(100_000);
    expect(decodeMessage(deep)).toBeUndefined();
    expect(() => decodeMessage(`{"jsonrpc":"2.0","id":1,"method":"x","params":{"a":${deep}}}`)).not.toThrow();
  });

  it('does not let a __proto__ key pollute a prototype', () => {
    const frame = '{"jsonrpc":"2.0","id":1,"method":"x","params":{"__proto__":{"admin":true}}}';
    const message = decodeMessage(frame);
    expect(message?.kind === 'request' && message.params.admin).toBeFalsy();
    expect(({} as Record<string, unknown>).admin).toBeUndefined();
  });
});
