import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { classifyExpiry, expiryMsMax, isDueForRenewal, parseExpiry, validityFor } from './expiry.js';

const hourMs = 3_600_000;

describe('parseExpiry', () => {
  test.each([
    ['87600h', 87600 * hourMs],
    ['1h30m', 1.5 * hourMs],
    ['1h1m1.5s', 3_661_500],
    ['1.5h', 1.5 * hourMs],
    ['.5h', 0.5 * hourMs],
    ['90s', 90_000],
    ['2562047h47m', 9_223_372_020_000],
  ])('parses %s as Go does', (text, ms) => {
    expect(parseExpiry(text)).toBe(ms);
  });

  test.each(['', 'h', '10', '1h ', ' 1h', '1h30', '1..5h', '1e3h', '1ms', '１h', '0h', '0s', '0.0001s'])(
    'rejects %j',
    (text) => {
      expect(() => parseExpiry(text)).toThrow(expect.objectContaining({ code: 'badExpiry' }));
    },
  );

  test('suggests hours if the expiry is given in days or years', () => {
    expect(() => parseExpiry('10y')).toThrow('8760h for one year');
    expect(() => parseExpiry('3650d')).toThrow('8760h for one year');
  });

  test('rejects a negative expiry, for which cfssl issues a certificate that is never valid', () => {
    expect(() => parseExpiry('-1h')).toThrow('no leading + or - sign');
  });

  test("rejects a duration above cfssl's maximum of 292 years", () => {
    expect(() => parseExpiry('2562048h')).toThrow('292 years');
    expect(() => parseExpiry(`${'9'.repeat(30)}h`)).toThrow('292 years');
    expect(() => parseExpiry(`${'9'.repeat(300)}h`)).toThrow(expect.objectContaining({ code: 'badExpiry' }));
  });

  test('parses any combination of hours, minutes and seconds', async () => {
    const part = fc.nat({ max: 100_000 });
    await fc.assert(
      fc.property(part, part, part, (h, m, s) => {
        const ms = h * hourMs + m * 60_000 + s * 1_000;
        if (ms === 0) return;
        expect(parseExpiry(`${h}h${m}m${s}s`)).toBe(ms);
      }),
    );
  });

  test('returns a positive, bounded duration or throws badExpiry for any text', async () => {
    const text = fc.oneof(fc.string(), fc.stringMatching(/^[0-9.hmsdy+-]{0,12}$/));
    await fc.assert(
      fc.property(text, (input) => {
        try {
          const ms = parseExpiry(input);
          expect(Number.isInteger(ms) && ms > 0 && ms <= expiryMsMax).toBe(true);
        } catch (error) {
          expect(error).toMatchObject({ code: 'badExpiry' });
        }
      }),
    );
  });
});

describe('validityFor', () => {
  test('backdates by five minutes from the nearest minute and counts the expiry from there', () => {
    const at = (iso: string) => validityFor({ expiry: '1h', now: new Date(iso) });
    expect(at('2026-01-01T10:00:29.999Z').notBefore.toISOString()).toBe('2026-01-01T09:55:00.000Z');
    expect(at('2026-01-01T10:00:30.000Z').notBefore.toISOString()).toBe('2026-01-01T09:56:00.000Z');
    expect(at('2026-01-01T10:00:00.000Z').notAfter.toISOString()).toBe('2026-01-01T10:55:00.000Z');
  });

  test('rejects an expiry so short that the certificate would already be expired', () => {
    expect(() => validityFor({ expiry: '4m', now: new Date('2026-01-01T10:00:00Z') })).toThrow(
      'already be expired',
    );
  });

  test('rejects dates that X.509 cannot represent', () => {
    expect(() => validityFor({ expiry: '1h', now: new Date('9999-12-31T23:59:00Z') })).toThrow('9999');
    expect(() => validityFor({ expiry: '1h', now: new Date('1949-12-31T23:59:00Z') })).toThrow('1950');
    expect(() => validityFor({ expiry: '1h', now: new Date(Number.NaN) })).toThrow('not a valid date');
  });
});

const dayMs = 24 * 3_600_000;
const now = new Date('2030-01-01T00:00:00Z');
const validity = (days: number, left: number) => ({
  notBefore: new Date(now.getTime() + (left - days) * dayMs),
  notAfter: new Date(now.getTime() + left * dayMs),
});

test.each([
  [3_650, 91, 'good'],
  [3_650, 89, 'soon'],
  [3_650, 29, 'urgent'],
  [3_650, 0, 'expired'],
  [80, 21, 'good'],
  [80, 19, 'soon'],
  [80, 9, 'urgent'],
] as const)('a certificate valid for %s days with %s days left is classified as %s', (days, left, status) => {
  expect(classifyExpiry(validity(days, left), now)).toBe(status);
});

test('a certificate is due for renewal after two thirds of its lifetime', () => {
  expect(isDueForRenewal(validity(90, 31), now)).toBe(false);
  expect(isDueForRenewal(validity(90, 29), now)).toBe(true);
});
