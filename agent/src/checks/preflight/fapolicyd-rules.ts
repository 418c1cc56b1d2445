/** Decides which etcd binaries fapolicyd would prevent an unprivileged user from running. */
import type { HostSecurityFacts } from '@etcd-agent/protocol';

interface FapolicydInputs {
  /** The text of the active rules. */
  readonly rules: string;
  /** The lines of the trust files. */
  readonly trusted: readonly string[];
  /** The etcd binaries that belong to no package. */
  readonly binaries: readonly string[];
  /** The directory for uploaded binaries. */
  readonly directory: string;
  readonly uploadsEtcd: boolean;
}

/** Trust entries are not enough for `directory`, because each upload first runs from a staging path. */
export function blockedByFapolicyd({
  rules,
  trusted,
  binaries,
  directory,
  uploadsEtcd,
}: FapolicydInputs): Omit<NonNullable<HostSecurityFacts['fapolicyd']>, 'permissive'> {
  const isUploaded = (path: string) => path.startsWith(`${directory}/`);
  const untrusted = binaries.filter(
    (path) => !isAllowed(rules, path) && !trusted.some((entry) => entry.startsWith(`${path} `)),
  );
  if (isAllowed(rules, `${directory}/`)) return { untrusted };
  if (!uploadsEtcd && !binaries.some(isUploaded)) return { untrusted };
  return { untrusted: untrusted.filter((path) => !isUploaded(path)), blockedDirectory: directory };
}

/** Matches a rule about every user and either all files or a list of directories. */
const generalRule = /^(allow|deny)\w*\s+perm=(?:any|execute)\s+all\s*:\s*(?:all|dir=(\S+))(?:\s+trust=0)?$/;

/** The first matching rule decides. Rules with other conditions are ignored. */
function isAllowed(rules: string, path: string): boolean {
  for (const line of rules.split('\n')) {
    const [, decision, directories = '/'] = generalRule.exec(line.trim()) ?? [];
    if (decision !== undefined && directories.split(',').some((each) => path.startsWith(each)))
      return decision === 'allow';
  }
  return false;
}
