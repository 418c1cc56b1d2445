/** Checks whether this agent's etcd user is allowed to read and to change the membership. */
import { readCertificate } from '@etcd-agent/pki';
import type { Credentials } from './etcd-clients.js';
import { type Observation, readPermission } from './observe-cluster.js';
import type { AccessFacts } from './plan/observed-state.js';

/** Cache lifetime. An operator can toggle authentication or grant a role at any time. */
const permissionMs = 5_000;
/** Retry delay for a denied step. A user with read permission may still lack the root role. */
const refusalMs = 60_000;

export class AccessReader {
  private permission: { readonly atMs: number; readonly permitted: boolean } | undefined;
  /** The last step that failed with "permission denied". */
  private refusal: { readonly atMs: number; readonly why: string } | undefined;

  async read(
    { endpoints }: Observation,
    credentials: Credentials | undefined,
    nowMs: number,
  ): Promise<AccessFacts> {
    if (this.permission === undefined || nowMs - this.permission.atMs >= permissionMs) {
      const permitted = await readPermission(endpoints);
      // If no member responds, keep the cached result.
      if (permitted !== undefined) this.permission = { atMs: nowMs, permitted };
    }
    const mayNotRead = this.permission?.permitted === false;
    // A missing read permission already explains the denial, and is rechecked more often.
    if (mayNotRead || nowMs - (this.refusal?.atMs ?? 0) >= refusalMs) this.refusal = undefined;
    const why = mayNotRead ? 'no read permission' : this.refusal?.why;
    if (why === undefined || credentials === undefined) return { kind: 'allowed' };
    return { kind: 'refused', user: readCertificate(credentials.cert).subject.CN, why };
  }

  noteRefusal(why: string, nowMs: number): void {
    this.refusal = { atMs: nowMs, why };
  }

  forget(): void {
    this.permission = undefined;
  }
}
