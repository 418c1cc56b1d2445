/** Returns the backend quota that etcd enforces, in bytes. If the setting is missing or 0, etcd's default applies. */
export function effectiveQuota({
  quotaBackendBytes,
}: {
  readonly quotaBackendBytes?: number | undefined;
}): number {
  return quotaBackendBytes || 2 * 1024 ** 3;
}

/** Below this much free space, the data disk could fill up within hours. */
export const dataDiskBytesMin = 256 * 1024 ** 2;
/** The free space that a WAL needs: etcd preallocates two 64 MB segments. */
export const walDiskBytesMin = 160 * 1024 ** 2;
