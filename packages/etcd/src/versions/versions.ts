/**
 * Parses and compares etcd versions, and lists the features of each minor version.
 *
 * Everything that must be checked again for a new minor version belongs in the feature table below. Other code may
 * compare a version with the release that introduced a change, but never lists the supported versions.
 */

/** A parsed etcd version. `text` is the original version string, including any suffix ("3.4.23+dfsg"). */
export interface EtcdVersion {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
  readonly text: string;
}

/** The minor versions listed in the feature table. */
export type EtcdMinor = '3.3' | '3.4' | '3.5' | '3.6' | '3.7';

type Release = `${number}.${number}.${number}`;

/** The differences between minor versions that matter to etcd-agent. */
export interface MinorFeatures {
  /** Whether learners are supported (`member add --learner`). */
  readonly learners: boolean;
  /** Whether `ETCD_PRE_VOTE` is supported and, if so, whether it is on by default. */
  readonly preVote: 'absent' | 'offByDefault' | 'onByDefault';
  /** Which loggers are available through `ETCD_LOGGER`, and which is the default. */
  readonly logger: 'capnslogOnly' | 'capnslogByDefault' | 'zapOnly';
  /** Whether `ETCD_LOG_OUTPUTS` is supported. */
  readonly logOutputs: boolean;
  /** Availability of the v2 API. etcd-agent never enables it. */
  readonly v2Api: 'onByDefault' | 'offByDefault' | 'removed';
  /** Whether etcd can detect corruption by comparing the members' compaction hashes. */
  readonly compactHashCheck: boolean;
  /** The API version that etcdctl uses if `ETCDCTL_API` is not set. */
  readonly etcdctlApiDefault: 2 | 3;
  /** Whether etcd supports passwordless users, who authenticate with a client certificate. */
  readonly passwordless: boolean;
  /** Whether a keys-only range response includes each key's lease ID. */
  readonly keysOnlyReportsLease: boolean;
  /** The tools that provide `snapshot restore`, in order of preference. */
  readonly restorePrograms: readonly ('etcdutl' | 'etcdctl')[];
  /** Whether the log can be replayed. A replay uses etcd's internal peer protocol, so each minor version needs a test. */
  readonly replaysLog: boolean;
  /** Whether a member always writes a `.snap` file when it receives the leader's database. */
  readonly writesSnapFiles: boolean;
  /** The oldest release that safely handles all data written by the previous minor version. */
  readonly minUpgradeTarget: Release | undefined;
  /** The oldest release that supports a rolling upgrade to the next minor version, according to etcd's guides. */
  readonly minUpgradeSource: Release | undefined;
  /**
   * The first release without known authorization vulnerabilities. Before it, an empty range end selects all later keys,
   * although only the first is checked. Before 3.5.37, an active alarm also disables permission checks.
   */
  readonly authFix: Release;
}

/** The features of a specific release: those of its minor version, plus changes made in patch releases. */
export interface VersionFeatures extends MinorFeatures {
  /**
   * The connectivity that etcd requires before it adds a member. For the last five seconds, the member that handles the
   * request must have been connected either to all voters (`everyVoter`) or to enough voters to form a quorum after the
   * addition (`quorum`).
   */
  readonly addNeeds: 'everyVoter' | 'quorum';
  /**
   * Whether the AuthStatus RPC is safe. It crashes etcd 3.4 and older. In 3.5.3 and 3.5.4, it does not advance the
   * consistent index, which can keep a member from starting.
   */
  readonly tellsAccess: boolean;
  /** Whether etcd exposes the backend quota as a metric. */
  readonly reportsQuota: boolean;
  /**
   * Whether `snapshot restore` supports `--bump-revision`. The flag keeps revisions from going backward after a
   * restore.
   */
  readonly bumpRevision: boolean;
  /**
   * Whether one client port can serve both http and https. Older releases have a race at startup, after which they
   * reject plaintext gRPC until the next restart.
   */
  readonly sharesClientPort: boolean;
}

const since33: MinorFeatures = {
  learners: false,
  preVote: 'absent',
  logger: 'capnslogOnly',
  logOutputs: false,
  v2Api: 'onByDefault',
  compactHashCheck: false,
  etcdctlApiDefault: 2,
  passwordless: false,
  keysOnlyReportsLease: true,
  restorePrograms: ['etcdctl'],
  replaysLog: false,
  writesSnapFiles: true,
  minUpgradeTarget: undefined,
  minUpgradeSource: undefined,
  authFix: '3.5.37',
};
const since34: MinorFeatures = {
  ...since33,
  learners: true,
  passwordless: true,
  preVote: 'offByDefault',
  logger: 'capnslogByDefault',
  logOutputs: true,
  v2Api: 'offByDefault',
  etcdctlApiDefault: 3,
  replaysLog: true,
};
const since35: MinorFeatures = {
  ...since34,
  preVote: 'onByDefault',
  logger: 'zapOnly',
  restorePrograms: ['etcdutl', 'etcdctl'],
  minUpgradeSource: '3.5.32',
};
const since36: MinorFeatures = {
  ...since35,
  v2Api: 'removed',
  compactHashCheck: true,
  restorePrograms: ['etcdutl'],
  minUpgradeTarget: '3.6.4',
  minUpgradeSource: '3.6.11',
  authFix: '3.6.18',
};
const since37: MinorFeatures = {
  ...since36,
  keysOnlyReportsLease: false,
  minUpgradeTarget: '3.7.4',
  minUpgradeSource: undefined,
  authFix: '3.7.5',
};

const features: Readonly<Record<EtcdMinor, MinorFeatures>> = {
  '3.3': since33,
  '3.4': since34,
  '3.5': since35,
  '3.6': since36,
  '3.7': since37,
};

/** The release for a new cluster. The previous minor version has had more use than the newest. */
export const recommendedVersion: Release = '3.6.18';

const knownMinors = Object.keys(features) as EtcdMinor[];
const newestMinor = knownMinors.at(-1)!;

/** A later minor version is assumed to keep etcd's API and settings, but not its internal protocols and files. */
const unknownMinor: MinorFeatures = { ...features[newestMinor], replaysLog: false, writesSnapFiles: false };

/** Whether the feature table lists this version's minor version. */
export function isKnownMinor(version: EtcdVersion): boolean {
  return isListed(minorOf(version));
}

/** Describes the known minor versions, or those that have a feature, as in "3.4 to 3.7". */
export function describeKnownMinors(hasFeature: (row: MinorFeatures) => boolean = () => true): string {
  const minors = knownMinors.filter((minor) => hasFeature(features[minor]));
  return `${minors[0]} to ${minors.at(-1)}`;
}

/**
 * Parses `etcd --version` output ("etcd Version: 3.4.23\nGit SHA: …") or a plain version string ("3.4.23",
 * "v3.5.16-rc.0", "3.4.23+dfsg"). Returns undefined for any other input.
 */
export function parseEtcdVersion(text: string): EtcdVersion | undefined {
  const line = /^etcd Version:[ \t]*(\S+)[ \t]*\r?$/im.exec(text)?.[1] ?? text.trim();
  const match = /^v?((\d{1,5})\.(\d{1,5})\.(\d{1,5})(?:[-+~][0-9A-Za-z.+~-]*)?)$/.exec(line);
  if (match === null) return undefined;
  return { major: Number(match[2]), minor: Number(match[3]), patch: Number(match[4]), text: match[1]! };
}

/**
 * Returns a negative number if `a` is older than `b`, a positive number if it is newer, and zero if they are equal.
 * Ignores suffixes such as `-rc.1`.
 */
export function compareVersions(a: EtcdVersion, b: EtcdVersion): number {
  return a.major - b.major || a.minor - b.minor || a.patch - b.patch;
}

/**
 * Whether upgrading from `last` to `next` skips a minor version. Such an upgrade is unsupported, but etcd does not
 * prevent it.
 */
export function skipsMinor(last: EtcdVersion, next: EtcdVersion): boolean {
  return next.major === last.major && next.minor > last.minor + 1;
}

/** Whether `a` belongs to an older minor version than `b`. */
export function isOlderMinor(a: EtcdVersion, b: EtcdVersion): boolean {
  return (a.major - b.major || a.minor - b.minor) < 0;
}

/** The `minUpgradeSource` of each minor version. */
export const minVersionsForUpgrade: Readonly<Record<string, Release | undefined>> = Object.fromEntries(
  knownMinors.map((minor) => [minor, features[minor].minUpgradeSource]),
);

/** Returns the minor version, such as "3.4" for 3.4.23. The feature table is keyed by this value. */
export function minorOf(version: EtcdVersion): string {
  return `${version.major}.${version.minor}`;
}

export function isAtLeast(version: EtcdVersion, floor: Release): boolean {
  const [major, minor, patch] = floor.split('.').map(Number) as [number, number, number];
  return (version.major - major || version.minor - minor || version.patch - patch) >= 0;
}

/**
 * Looks up the features of an etcd version. A version newer than any in the table gets those of `unknownMinor`
 * ({@link checkVersionSupport} warns about this). Throws RangeError for versions older than 3.3, which callers should
 * already have rejected.
 */
export function featuresOf(version: EtcdVersion): VersionFeatures {
  if (!isAtLeast(version, '3.3.0')) throw new RangeError(`etcd ${version.text} is older than 3.3`);
  const minor = minorOf(version);
  const row = isListed(minor) ? features[minor] : unknownMinor;
  return {
    ...row,
    addNeeds: addsWithQuorum(version) ? 'quorum' : 'everyVoter',
    tellsAccess: isAtLeast(version, '3.5.5'),
    reportsQuota: isAtLeast(version, '3.3.9'),
    bumpRevision: bumpsRevision(version),
    sharesClientPort: isAtLeast(version, minor === '3.4' ? '3.4.25' : '3.5.8'),
  };
}

/** Whether this release supports `--bump-revision`, which was added in 3.6 and backported to 3.4 and 3.5. */
function bumpsRevision(version: EtcdVersion): boolean {
  switch (minorOf(version)) {
    case '3.4':
      return isAtLeast(version, '3.4.27');
    case '3.5':
      return isAtLeast(version, '3.5.10');
    default:
      return isAtLeast(version, '3.6.0');
  }
}

/**
 * Whether this release allows adding a member while some voters are disconnected, as long as a quorum is connected.
 * This behavior was introduced in 3.7 and backported to 3.5 and 3.6.
 */
function addsWithQuorum(version: EtcdVersion): boolean {
  if (minorOf(version) === '3.5') return isAtLeast(version, '3.5.30');
  return isAtLeast(version, '3.6.11');
}

/**
 * Whether this release has a bug that makes members diverge when authentication is enabled. An affected member loses
 * its permission cache when it receives a raft snapshot, and then rejects writes that the others apply.
 */
export function divergesWithAuth({ major, minor, patch }: EtcdVersion): boolean {
  return ['3.4.20', '3.4.21', '3.5.5'].includes(`${major}.${minor}.${patch}`);
}

/**
 * Whether this release aborts the requests in flight when it receives SIGTERM, instead of finishing them. Its JSON
 * gateway answers them with the gRPC code `Unknown`, which clients do not retry.
 */
export function abortsRequestsOnShutdown(version: EtcdVersion): boolean {
  return !isAtLeast(version, '3.5.18');
}

/** Who may list the members while authentication is enabled. One release of each series required the root role. */
export function memberListAccess(version: EtcdVersion): 'anyone' | 'root' | 'users' {
  const first = ({ '3.4': '3.4.42', '3.5': '3.5.28' } as const)[minorOf(version)] ?? '3.6.9';
  if (!isAtLeast(version, first)) return 'anyone';
  return first === `${minorOf(version)}.${version.patch}` ? 'root' : 'users';
}

/** Whether the default cipher suites for RSA keys include 3DES, as in programs written for Go 1.22 or older. */
export function offersTripleDes(version: EtcdVersion): boolean {
  return !isAtLeast(version, minorOf(version) === '3.4' ? '3.4.36' : '3.5.19');
}

/** Whether a crash can make a member of this release lose writes that the other members keep. */
export function losesWritesInCrash(version: EtcdVersion): boolean {
  return isAtLeast(version, '3.5.0') && !isAtLeast(version, '3.5.3');
}

/** Returns the release that fixes this version's known authorization vulnerabilities, or undefined if there are none. */
export function authFixedIn(version: EtcdVersion): string | undefined {
  if (!isKnownMinor(version)) return undefined;
  const { authFix } = featuresOf(version);
  return isAtLeast(version, authFix) ? undefined : authFix;
}

/**
 * In older releases, a leader whose disk stalls revokes leases that clients have renewed with its successor
 * (etcd-io/etcd#15247). Returns the release with the fix, or undefined if this version has it.
 */
export function leaseRevocationFixedIn(version: EtcdVersion): string | undefined {
  const floor = isAtLeast(version, '3.5.0') ? '3.5.13' : '3.4.31';
  return isAtLeast(version, floor) ? undefined : floor;
}

/** The result of the preflight check for an etcd version. */
export type VersionSupport =
  | { readonly kind: 'ok' }
  | { readonly kind: 'warn'; readonly why: string }
  | { readonly kind: 'refuse'; readonly why: string };

/**
 * Checks whether etcd-agent supports an etcd version. A 3.x version newer than any in the feature table causes only a
 * warning: etcd keeps its client API and environment variables stable within a major version, and ignores unknown
 * variables. A new major version is rejected.
 */
export function checkVersionSupport(version: EtcdVersion): VersionSupport {
  const { text } = version;
  if (!isAtLeast(version, '3.3.0')) {
    return { kind: 'refuse', why: `etcd ${text} is too old: the oldest supported version is 3.3` };
  }
  if (version.major > 3) {
    return {
      kind: 'refuse',
      why: `etcd ${text} is a major version that this etcd-agent release does not support`,
    };
  }
  if (losesWritesInCrash(version)) {
    return {
      kind: 'refuse',
      why: `etcd ${text} can lose consistency between members after a crash (3.5.0 to 3.5.2): install 3.5.3 or newer`,
    };
  }
  const minor = minorOf(version);
  if (!isListed(minor)) {
    return {
      kind: 'warn',
      why: `etcd ${minor} is newer than any known version and is treated as ${newestMinor}; recover may be unable to read its data`,
    };
  }
  if (/^\d+\.\d+\.\d+[-~]/.test(text)) {
    return { kind: 'warn', why: `etcd ${text} looks like a pre-release` };
  }
  if (!isAtLeast(version, '3.3.4')) {
    return {
      kind: 'warn',
      why: `etcd ${text} does not reload certificates: restart the members after every renewal`,
    };
  }
  return { kind: 'ok' };
}

function isListed(minor: string): minor is EtcdMinor {
  return Object.hasOwn(features, minor);
}
