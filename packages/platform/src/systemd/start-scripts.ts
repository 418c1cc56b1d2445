/**
 * Implements the checks in start-condition.ts as shell scripts for systemd. Unit conditions are not enough: they cannot
 * verify a WAL, and systemd 254 and later skip them on automatic restarts. The scripts need a POSIX shell and
 * coreutils. unit-file.ts defines when they run.
 *
 * Paths are double-quoted, so the caller must reject characters that are special inside double quotes.
 */

/** Builds a script that succeeds if there is either a write-ahead log or the marker file that permits a first start. */
export function walOrPermitScript({
  walDir,
  firstStartPermitFile,
}: {
  walDir: string;
  firstStartPermitFile: string;
}): string {
  return `set -- "${walDir}"/*.wal; test -e "$1" || test -e "${firstStartPermitFile}"`;
}

interface RecordedStart {
  readonly startedWithFile: string;
  readonly binary: string;
  readonly environmentFile: string;
  readonly trustFiles: readonly string[];
}

/**
 * Builds a script that saves etcd's startup configuration to a file (see started-with.ts). If the write fails, the
 * script removes the old file, which is now stale.
 */
export function recordStartScript({
  startedWithFile,
  binary,
  environmentFile,
  trustFiles,
}: RecordedStart): string {
  const trusted = trustFiles.map((path) => `"${path}"`).join(' ');
  const parts = [
    `stat -Lc %d:%i "${binary}"`,
    `cat ${trusted || '/dev/null'} | sha256sum`,
    `cat "${environmentFile}"`,
  ];
  const next = `"${startedWithFile}.new"`;
  return `{ ${parts.join(' && ')}; } >${next} && mv ${next} "${startedWithFile}" || rm -f "${startedWithFile}"`;
}

interface VerifiedDisk {
  readonly diskVerifiedFile: string;
  readonly dataDir: string;
  readonly walDir: string;
}

/**
 * Builds a script that fails unless `diskVerifiedFile` exists. If that file records a WAL position or checksum (see
 * wal-mark.ts), the script also checks the WAL against it. This is cheap: hashing a full segment takes about 0.1 s, and
 * etcd is about to read the segment anyway.
 */
export function diskVerifiedScript({ diskVerifiedFile, dataDir, walDir }: VerifiedDisk): string {
  return [
    `test -e "${diskVerifiedFile}" || exit 1`,
    `{ read -r boot; read -r member dir segment at bytes; read -r sum; } <"${diskVerifiedFile}"`,
    `test -n "$bytes" && cd "${walDir}" || exit 0`,
    `test "$dir" = "$(stat -Lc %d:%i "${dataDir}")" || exit 1`,
    'set -- *.wal',
    'test "$segment" "<" "$1" && exit 0',
    'test "$bytes" = "$(echo $(od -An -v -tx1 -j "$at" -N 16 "$segment"))" || exit 1',
    'test -z "$sum" || test "$sum" = "$(head -c "$at" "$segment" | sha1sum | head -c 40)"',
  ].join('; ');
}
