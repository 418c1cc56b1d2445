/** Finds failed password logins in etcd's log, which does not record the client's address. */
import { parseJsonLogLine } from './log-lines.js';

export interface FailedLogins {
  /** Undefined if etcd has no such user, because the name may then be a misplaced password. */
  readonly user: string | undefined;
  readonly count: number;
  /** Undefined if no line has a timestamp. */
  readonly lastMs: number | undefined;
}

interface LoggedLogin {
  /** etcd logs `wrongPassword` only for an existing user, and then `failed` for every attempt. */
  readonly kind: 'wrongPassword' | 'failed';
  readonly user: string;
  /** NaN if the line has no timestamp. */
  readonly atMs: number;
}

/** Counts the failures since `sinceMs` by user. A line without a timestamp always counts. */
export function failedLogins(lines: Iterable<string>, sinceMs: number): FailedLogins[] {
  const existing = new Set<string>();
  const groups = new Map<string | undefined, FailedLogins>();
  for (const line of lines) {
    if (!line.includes('invalid ')) continue;
    const logged = line.startsWith('{') ? readZap(line) : readCapnslog(line);
    // `probeAuth` logs in without a name.
    if (logged === undefined || logged.user === '' || logged.atMs < sinceMs) continue;
    if (logged.kind === 'wrongPassword') {
      if (/^[\w.@-]{1,64}$/.test(logged.user)) existing.add(logged.user);
      continue;
    }
    const user = existing.has(logged.user) ? logged.user : undefined;
    const group = groups.get(user);
    const lastMs = logged.atMs > (group?.lastMs ?? 0) ? logged.atMs : group?.lastMs;
    groups.set(user, { user, count: (group?.count ?? 0) + 1, lastMs });
  }
  return [...groups.values()];
}

function readZap(line: string): LoggedLogin | undefined {
  const fields = parseJsonLogLine(line) ?? {};
  const atMs = Date.parse(String(fields.ts));
  if (fields.msg === 'invalid password')
    return { kind: 'wrongPassword', user: String(fields['user-name']), atMs };
  if (fields.msg !== 'invalid authentication was requested') return undefined;
  return { kind: 'failed', user: String(fields.user), atMs };
}

function readCapnslog(line: string): LoggedLogin | undefined {
  const [, time = '', entry = ''] =
    /^(?:([\d-]+ [\d:.]+) [NE] \| )?(?:auth: |etcdserver: )?(.*)$/.exec(line) ?? [];
  const atMs = Date.parse(time.replace(' ', 'T'));
  const known = /^authentication failed, invalid password for user (.*)$/.exec(entry)?.[1];
  if (known !== undefined) return { kind: 'wrongPassword', user: known, atMs };
  const user = /^invalid authentication request to user (\S*)/.exec(entry)?.[1];
  return user === undefined ? undefined : { kind: 'failed', user, atMs };
}
