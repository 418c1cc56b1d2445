/** One-year certificates under three-year CAs. The real plan renews them, without generating any keys. */
import { coordinatorModules, dayMs } from './world.js';

type Validity = Readonly<Record<'notBefore' | 'notAfter', Date>>;

export class RenewedCertificates {
  leaf: Validity;
  authority: Validity;

  constructor(now: Date) {
    this.leaf = { notBefore: now, notAfter: new Date(now.getTime() + 365 * dayMs) };
    this.authority = { notBefore: now, notAfter: new Date(now.getTime() + 3 * 365 * dayMs) };
  }

  /** What the daily timer does. */
  renewDue(now: Date): void {
    const { leaf } = this;
    const ca = { life: this.authority, known: ['ca'], signsForMs: 365 * dayMs } as const;
    const nodes = [{ node: 'n0', agent: leaf, etcd: leaf, peer: leaf, authorities: {}, inUse: [] }];
    const facts = {
      authorities: { etcd: ca, peer: ca, agent: ca },
      operator: leaf,
      coordinator: leaf,
      nodes,
    };
    const plan = coordinatorModules.planRenewal(facts, false, now);
    const renewed = new RenewedCertificates(now);
    if (plan.authorities.length > 0) this.authority = renewed.authority;
    if (plan.members.length > 0) this.leaf = renewed.leaf;
  }

  warnings(now: Date): string[] {
    const { notBefore, notAfter } = this.leaf;
    const row = {
      node: 'n0',
      name: 'etcd',
      notBefore: notBefore.toISOString(),
      notAfter: notAfter.toISOString(),
    };
    return coordinatorModules.certificateWarnings(coordinatorModules.certificateRows([row], now));
  }
}
