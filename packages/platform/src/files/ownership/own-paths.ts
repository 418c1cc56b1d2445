/**
 * The paths that `Files.removeTree` may delete. Ownership follows from the name, so it needs no marker file that a
 * power failure could separate from its directory.
 */

/** Directories whose entire contents are ours. Give a new one the prefix `.etcd-agent-` instead of adding a row. */
const workDirectories = [
  /\/\.etcd-agent-[^/]+(\/|$)/,
  /\/etcd-(rehearsal|scratch|temporary-\d+)-[0-9a-f]+(\/|$)/,
  // In the data directory.
  /\/\.restore-[^/]+(\/|$)/,
  /\/member\/(defrag|wal)\.tmp(\/|$)/,
  // In the directory of installed etcd versions.
  /\/(incoming\/(unpacked|[0-9a-f]{64}\.part)|etcd-agent\/etcd\.new)(\/|$)/,
  // In the agent's state and runtime directories.
  /\/(adoption\/files|s3-home)(\/|$)/,
];

const walHome = 'etcd-wal-[0-9a-f-]{36}';
const walDirectory = String.raw`(member|${walHome})/wal(\.next|\.previous|\.tmp|\.broken\.[\d.]+)?`;

/** etcd's data. Operators keep copies such as `db.bak` in these directories, so each entry must match by itself. */
const etcdEntries = [
  `member|member/wal-parent|member/snap|${walHome}|${walDirectory}`,
  String.raw`member/snap/(db|db\.tmp[.\d]*|tmp\d+|[0-9a-f-]+\.snap(\.db|\.broken)?)`,
  String.raw`${walDirectory}/([0-9a-f-]+\.wal(\.broken)?|\d\.tmp)`,
].map((pattern) => new RegExp(`/(${pattern})$`));

/** Whether a normalized absolute path has a name that etcd, the agent or the coordinator generates. */
export function isOwnPath(path: string): boolean {
  return [...workDirectories, ...etcdEntries].some((pattern) => pattern.test(path));
}
