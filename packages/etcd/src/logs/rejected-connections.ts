/**
 * Finds failed TLS handshakes in etcd's log. These lines also contain text that the client chose, such as the server
 * name and the certificate subject, so every pattern is anchored at the start of text that etcd or Go wrote.
 */
import { parseJsonLogLine } from './log-lines.js';

export type RejectionReason =
  | 'plaintext'
  | 'noCertificate'
  | 'unknownCa'
  /** The client's certificate or its CA has expired, or is not yet valid. */
  | 'expired'
  | 'revoked'
  | 'wrongUsage'
  /** The client aborted because it does not accept the server's certificate. */
  | 'serverNotTrusted'
  /** The client and etcd have no TLS version or cipher suite in common. */
  | 'tlsVersion';

export interface RejectedConnections {
  /** The client's IP address, without a port. */
  readonly address: string;
  readonly reason: RejectionReason;
  readonly count: number;
  /** Undefined if no line has a timestamp, as when etcd 3.3 logs to the journal. */
  readonly lastMs: number | undefined;
}

/**
 * Counts the rejections since `sinceMs` by address and reason, highest count first. A line without a timestamp always
 * counts. Other errors, such as the EOF of a TCP health check, are ignored. So are rejections on the peer port, if etcd
 * names the endpoint; 3.3 and 3.4 do not.
 */
export function rejectedConnections(lines: Iterable<string>, sinceMs: number): RejectedConnections[] {
  const groups = new Map<string, RejectedConnections>();
  for (const line of lines) {
    if (!line.includes('rejected connection')) continue;
    const logged = line.startsWith('{') ? readZap(line) : readCapnslog(line);
    if (logged === undefined || logged.atMs < sinceMs) continue;
    const address = ipAddressOf(logged.remote);
    const reason = reasonOf(logged.error);
    if (reason === undefined || address === undefined) continue;
    const key = `${address} ${reason}`;
    const group = groups.get(key);
    const lastMs = logged.atMs > (group?.lastMs ?? 0) ? logged.atMs : group?.lastMs;
    groups.set(key, { address, reason, count: (group?.count ?? 0) + 1, lastMs });
  }
  return [...groups.values()].sort((a, b) => b.count - a.count);
}

interface LoggedRejection {
  readonly remote: string;
  readonly error: string;
  /** NaN if the line has no timestamp. */
  readonly atMs: number;
}

function readZap(line: string): LoggedRejection | undefined {
  const { msg, ts, error, 'remote-addr': remote } = parseJsonLogLine(line) ?? {};
  if (msg !== 'rejected connection' && msg !== 'rejected connection on client endpoint') return undefined;
  if (typeof remote !== 'string' || typeof error !== 'string' || typeof ts !== 'string') return undefined;
  return { remote, error, atMs: Date.parse(ts) };
}

/** The error is read only up to its first quotation mark, which is enough to classify it. */
function readCapnslog(line: string): LoggedRejection | undefined {
  const [, time = '', remote, error = ''] =
    /^(?:([\d-]+ [\d:.]+) I \| )?(?:embed: )?rejected connection from "([^"]*)" \(error "([^"]*)/.exec(
      line,
    ) ?? [];
  return remote === undefined ? undefined : { remote, error, atMs: Date.parse(time.replace(' ', 'T')) };
}

/** Drops the port and any IPv6 zone. capnslog does not escape newlines in user names, so a whole line can be forged. */
function ipAddressOf(remote: string): string | undefined {
  const [, v4, v6] = /^(?:(\d{1,3}(?:\.\d{1,3}){3})|\[([\da-f:]+)(?:%[^\]]+)?\]):\d{1,5}$/.exec(remote) ?? [];
  const host = v6 === undefined ? v4 : `[${v6}]`;
  return host !== undefined && URL.canParse(`https://${host}`) ? (v4 ?? v6) : undefined;
}

function reasonOf(error: string): RejectionReason | undefined {
  // The prefix depends on the Go version.
  const goError = error.replace(/^tls: failed to verify (client('s)? )?certificate: /, '');
  return reasons.find(([, pattern]) => pattern.test(goError))?.[0];
}

const reasons: readonly (readonly [RejectionReason, RegExp])[] = [
  ['plaintext', /^tls: first record does not look like a TLS handshake/],
  ['noCertificate', /^tls: client didn't provide a certificate/],
  ['unknownCa', /^x509: certificate signed by unknown authority/],
  ['expired', /^x509: certificate has expired or is not yet valid/],
  ['revoked', /^transport: certificate serial [0-9a-f]+ revoked/],
  ['wrongUsage', /^x509: certificate specifies an incompatible key usage/],
  ['serverNotTrusted', /^remote error: tls: (bad|unknown|expired) certificate/],
  // With TLS 1.3, OpenSSL clients such as Patroni abort with an alert that Go cannot decrypt.
  ['serverNotTrusted', /^local error: tls: bad record MAC/],
  ['tlsVersion', /^tls: (client offered only unsupported versions|no cipher suite supported)/],
];
