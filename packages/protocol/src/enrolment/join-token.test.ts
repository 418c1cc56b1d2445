import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sampleToken } from '../testing/samples.js';
import { decodeJoinToken, encodeJoinToken, type JoinToken } from './join-token.js';

const tokens: fc.Arbitrary<JoinToken> = fc.record({
  id: fc.uuid({ version: 4 }),
  cluster: fc.stringMatching(/^[A-Za-z0-9]{1,63}$/),
  node: fc.stringMatching(/^[A-Za-z0-9]{1,63}$/),
  agentCaSha256: fc.stringMatching(/^[0-9a-f]{64}$/),
  secret: fc
    .uint8Array({ minLength: 16, maxLength: 16 })
    .map((bytes) => Buffer.from(bytes).toString('base64url')),
  expiresAt: fc
    .date({ min: new Date('2020-01-01'), max: new Date('2200-01-01'), noInvalidDate: true })
    .map((date) => date.toISOString()),
});
const line = encodeJoinToken(sampleToken);

describe('a join token', () => {
  it('round-trips, ignoring surrounding whitespace', async () => {
    await fc.assert(
      fc.property(tokens, fc.constantFrom('', '\n', '\r\n', ' \t'), (token, space) => {
        expect(decodeJoinToken(space + encodeJoinToken(token) + space)).toEqual({ kind: 'ok', token });
      }),
    );
  });

  it('is a single line that needs no shell quoting', async () => {
    await fc.assert(
      fc.property(tokens, (token) => {
        expect(encodeJoinToken(token)).toMatch(/^[A-Za-z0-9._-]+$/);
      }),
    );
  });

  it('is rejected if it is truncated at any point', () => {
    for (let length = 0; length < line.length; length += 1) {
      expect(decodeJoinToken(line.slice(0, length)).kind, `${length} characters`).toBe('malformed');
    }
  });

  it('is rejected if one character is changed or inserted', async () => {
    const letters = fc.constantFrom(...'AZaz09-_.=+/!');
    await fc.assert(
      fc.property(fc.nat(line.length - 1), letters, fc.constantFrom(0, 1), (at, letter, cut) => {
        const altered = line.slice(0, at) + letter + line.slice(at + cut);
        if (altered !== line) expect(decodeJoinToken(altered).kind).toBe('malformed');
      }),
    );
  });

  it('that is malformed gets an explanation that does not quote the secret', () => {
    expect(decodeJoinToken(' \n')).toEqual({ kind: 'malformed', why: 'the file is empty' });
    expect(decodeJoinToken('-----BEGIN CERTIFICATE-----')).toMatchObject({
      why: expect.stringContaining('does not begin with etcd-agent-join-v1.'),
    });
    const broken = `${line.slice(0, 40)}\n${line.slice(40)}`;
    expect(decodeJoinToken(broken)).toMatchObject({ why: expect.stringContaining('whitespace') });
    for (const text of [broken, line.slice(0, -1), `x${line}`, `${line}x`]) {
      expect(JSON.stringify(decodeJoinToken(text))).not.toContain(line.slice(30, 50));
    }
  });

  it('cannot be encoded from invalid fields', () => {
    expect(() => encodeJoinToken({ ...sampleToken, secret: 'short' })).toThrow();
    expect(() => encodeJoinToken({ ...sampleToken, node: '../etcd0' })).toThrow();
    expect(() => encodeJoinToken({ ...sampleToken, expiresAt: 'tomorrow' })).toThrow();
  });
});
