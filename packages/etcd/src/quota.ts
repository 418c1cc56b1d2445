/** The backend quota that etcd enforces, in bytes. A missing setting and 0 both mean its default. */
export function effectiveQuota({
  quotaBackendBytes,
}: {
  readonly quotaBackendBytes?: number | undefined;
}): number {
  return quotaBackendBytes || 2 * 1024 ** 3;
}
