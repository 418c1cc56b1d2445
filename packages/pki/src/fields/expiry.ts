/**
 * Parses cfssl `expiry` strings (Go durations), computes validity periods from them, and classifies how close a
 * certificate is to expiry. The thresholds scale with the lifetime, so a newly issued one-day certificate does not
 * trigger a warning.
 */
import { PkiError } from '../pki-error.js';

const unitMs = { h: 3_600_000, m: 60_000, s: 1_000 } as const;

/** The validity period starts up to 5.5 minutes in the past, so a shorter one could already have expired. */
export const expiryMsMin = 6 * unitMs.m;

/** Maximum certificate lifetime. As in cfssl, this is the longest Go duration: 2^63 nanoseconds, or about 292 years. */
export const expiryMsMax = Math.floor(2 ** 63 / 1e6);

/**
 * Default amount by which NotBefore is backdated. Backdating lets a host accept a new certificate even if its clock is
 * slightly behind.
 */
const backdateMsDefault = 5 * unitMs.m;

/**
 * Converts a Go duration (`87600h`, `1h30m`, `1.5h`) to milliseconds. The supported units are h, m and s. Throws
 * PkiError `badExpiry` if the duration is malformed, not positive, or longer than `expiryMsMax`.
 */
export function parseExpiry(text: string): number {
  const fail = (why: string): never => {
    throw new PkiError('badExpiry', `bad expiry ${JSON.stringify(text.slice(0, 40))}: ${why}`);
  };
  if (/^[+-]/.test(text)) fail('it must be greater than zero, with no leading + or - sign');
  if (/^[\d.hms]*\d[dwyDWY]/.test(text)) {
    fail('days, weeks and years are not supported; use hours, for example 8760h for one year');
  }
  if (text.length > 40 || !/^(?:(?:\d+\.?\d*|\.\d+)[hms])+$/.test(text)) {
    fail('expected hours, minutes and seconds, for example 87600h or 1h30m');
  }
  let ms = 0;
  for (const [, amount, unit] of text.matchAll(/([\d.]+)([hms])/g)) {
    ms += Number(amount) * unitMs[unit as keyof typeof unitMs];
  }
  if (ms > expiryMsMax) fail('it is longer than 292 years, the maximum that cfssl accepts');
  const rounded = Math.round(ms);
  if (rounded <= 0) fail('it must be greater than zero');
  return rounded;
}

/** A certificate's validity period. X.509 stores these times with one-second precision. */
export interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

/** The latest time that X.509 can represent (RFC 5280, GeneralizedTime). */
const notAfterMsMax = Date.UTC(9999, 11, 31, 23, 59, 59);
/** The earliest time that UTCTime, with its two-digit year, can represent. */
const notBeforeMsMin = Date.UTC(1950, 0, 1);

/**
 * Computes the validity period as cfssl does: NotBefore is `now` rounded to the minute and backdated, and NotAfter is
 * NotBefore plus `expiry`. Throws PkiError `badExpiry` if the period has already passed or cannot be encoded.
 */
export function validityFor(input: { expiry: string; now: Date; backdateMs?: number | undefined }): Validity {
  const nowMs = input.now.getTime();
  if (!Number.isFinite(nowMs)) throw new PkiError('badExpiry', 'the current time is not a valid date');
  const minute = Math.floor((nowMs + unitMs.m / 2) / unitMs.m) * unitMs.m;
  const notBeforeMs = wholeSecond(minute - (input.backdateMs ?? backdateMsDefault));
  const notAfterMs = wholeSecond(notBeforeMs + parseExpiry(input.expiry));
  if (notAfterMs <= nowMs) {
    throw new PkiError(
      'badExpiry',
      `expiry ${input.expiry} is too short: it is counted from NotBefore (${new Date(notBeforeMs).toISOString()}), so the certificate would already be expired`,
    );
  }
  if (notBeforeMs < notBeforeMsMin || notAfterMs > notAfterMsMax) {
    throw new PkiError(
      'badExpiry',
      `expiry ${input.expiry} results in a date outside the X.509 range of 1950 to 9999`,
    );
  }
  return { notBefore: new Date(notBeforeMs), notAfter: new Date(notAfterMs) };
}

function wholeSecond(ms: number): number {
  return Math.floor(ms / unitMs.s) * unitMs.s;
}

const dayMs = 24 * 3_600_000;

export interface CertificateLifetime {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

/** How close a certificate is to expiry. `soon` means that renewal is due; `urgent` means that renewal is overdue. */
export type ExpiryStatus = 'good' | 'soon' | 'urgent' | 'expired';

export function classifyExpiry(lifetime: CertificateLifetime, now: Date): ExpiryStatus {
  const leftMs = lifetime.notAfter.getTime() - now.getTime();
  const lifetimeMs = lifetimeMsOf(lifetime);
  if (leftMs <= 0) return 'expired';
  if (now.getTime() > expiryUrgentFromMs(lifetime)) return 'urgent';
  return leftMs < Math.min(90 * dayMs, lifetimeMs / 4) ? 'soon' : 'good';
}

/** Returns the time after which the certificate's status is `urgent`, in milliseconds since the epoch. */
export function expiryUrgentFromMs(lifetime: CertificateLifetime): number {
  return lifetime.notAfter.getTime() - Math.min(30 * dayMs, lifetimeMsOf(lifetime) / 8);
}

/**
 * Whether a certificate is due for automatic renewal. It becomes due two thirds of the way through its lifetime, well
 * before any expiry warning.
 */
export function isDueForRenewal(lifetime: CertificateLifetime, now: Date): boolean {
  const leftMs = lifetime.notAfter.getTime() - now.getTime();
  return leftMs < lifetimeMsOf(lifetime) / 3;
}

function lifetimeMsOf({ notBefore, notAfter }: CertificateLifetime): number {
  return notAfter.getTime() - notBefore.getTime();
}
