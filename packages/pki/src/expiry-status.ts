/**
 * Classifies how close a certificate is to expiry. The thresholds scale with the certificate's lifetime, so a newly
 * issued one-day certificate does not trigger a warning.
 */

const dayMs = 24 * 3_600_000;

export interface CertificateLifetime {
  /** Start of the validity period. If it is unknown, the certificate is treated as long-lived. */
  readonly notBefore?: Date | undefined;
  readonly notAfter: Date;
}

/** How close a certificate is to expiry. `soon` means that renewal is due; `urgent` means that renewal is overdue. */
export type ExpiryStatus = 'good' | 'soon' | 'urgent' | 'expired';

export function classifyExpiry(life: CertificateLifetime, now: Date): ExpiryStatus {
  const leftMs = life.notAfter.getTime() - now.getTime();
  const lifeMs = lifeMsOf(life);
  if (leftMs <= 0) return 'expired';
  if (now.getTime() > urgentFrom(life)) return 'urgent';
  return leftMs < Math.min(90 * dayMs, lifeMs / 4) ? 'soon' : 'good';
}

/** Returns the time after which the certificate's status is `urgent`, in milliseconds since the epoch. */
export function urgentFrom(life: CertificateLifetime): number {
  return life.notAfter.getTime() - Math.min(30 * dayMs, lifeMsOf(life) / 8);
}

/**
 * Whether a certificate is due for automatic renewal. It becomes due two thirds of the way through its lifetime, well
 * before any expiry warning.
 */
export function isDueForRenewal(life: CertificateLifetime, now: Date): boolean {
  const leftMs = life.notAfter.getTime() - now.getTime();
  return leftMs < (life.notBefore === undefined ? 90 * dayMs : lifeMsOf(life) / 3);
}

function lifeMsOf({ notBefore, notAfter }: CertificateLifetime): number {
  return notBefore === undefined ? Infinity : notAfter.getTime() - notBefore.getTime();
}
