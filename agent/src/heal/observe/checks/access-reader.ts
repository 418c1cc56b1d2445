/** Checks whether this agent's etcd user has permission to read keys and to change the cluster membership. */
import { readCertificate } from '@etcd-agent/pki';
import type { AccessFacts } from '../../plan/observed-state.js';
import type { Credentials } from '../cluster/etcd-clients.js';
import { type EndpointObservation, readPermission } from '../cluster/observe-cluster.js';

/**
 * How long the result of a permission check is cached. Kept short because an operator can change permissions at any
 * time.
 */
const permissionMs = 5_000;
/**
 * Delay before retrying a healing step that failed with "permission denied". The permission check tests only read
 * access, so retrying is the only way to find out whether the agent has since been granted the root role.
 */
const refusalMs = 60_000;

export class AccessReader {
  private permission: { readonly atMs: number; readonly permitted: boolean } | undefined;
  /** The most recent "permission denied" error from a healing step. */
  private refusal: { readonly atMs: number; readonly why: string } | undefined;

  async read(
    endpoints: readonly EndpointObservation[],
    credentials: Credentials | undefined,
    nowMs: number,
  ): Promise<AccessFacts> {
    if (this.permission === undefined || nowMs - this.permission.atMs >= permissionMs) {
      const permitted = await readPermission(endpoints);
      // If no member responds, keep the cached result.
      if (permitted !== undefined) this.permission = { atMs: nowMs, permitted };
    }
    const mayNotRead = this.permission?.permitted === false;
    // Clear the cached "permission denied" error once it expires. Also clear it if the etcd user lacks read permission.
    // In that case, the permission check reports the same problem and notices sooner when it has been fixed.
    if (mayNotRead || nowMs - (this.refusal?.atMs ?? 0) >= refusalMs) this.refusal = undefined;
    const why = mayNotRead ? 'no read permission' : this.refusal?.why;
    if (why === undefined || credentials === undefined) return { kind: 'allowed' };
    const user = credentials.login?.name ?? readCertificate(credentials.cert).subject.CN;
    return { kind: 'refused', user, why };
  }

  noteRefusal(why: string, nowMs: number): void {
    this.refusal = { atMs: nowMs, why };
  }

  forget(): void {
    this.permission = undefined;
  }
}
