/** Returns the backend quota that etcd enforces, in bytes. If the setting is missing or 0, etcd's default applies. */
export function effectiveQuota({
  quotaBackendBytes,
}: {
  readonly quotaBackendBytes?: number | undefined;
}): number {
  return quotaBackendBytes || 2 * 1024 ** 3;
}
