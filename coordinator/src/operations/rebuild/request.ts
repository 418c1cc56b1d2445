/** The input of `rebuild --recovery-file`. */
import type { PointInTime } from '../../base/point-in-time.js';
import type { SshAccess } from '../converge/request.js';

export interface RebuildRequest extends SshAccess {
  readonly recoveryFile: string;
  readonly credentialsFile: string | undefined;
  /** The topology of the new hosts. Defaults to the stored one. */
  readonly file: string | undefined;
  /** The `NODE=HOST` overrides of the ssh destinations. */
  readonly hosts: readonly string[];
  /** `latest`, or the name of a snapshot in the bucket. */
  readonly snapshot: string;
  /** Defaults to the end of the log, or to the snapshot itself if no log continues it. */
  readonly until: PointInTime | undefined;
  readonly exact: boolean;
  readonly timeoutMs: number;
}
