/**
 * Classifies errors from the etcd3 library and the underlying gRPC channel. The library drops the gRPC status code when
 * it wraps an error, so this module parses the status code from the start of the message. Server errors are identified
 * by their message text, as in other etcd clients.
 */
import type { EtcdErrorKind } from './admin.js';
import { EtcdError } from './admin.js';

/** Wraps any error from an etcd3 call. An EtcdError is returned unchanged. */
export function toEtcdError(endpoint: string, cause: unknown): EtcdError {
  if (cause instanceof EtcdError) return cause;
  const text = cause instanceof Error ? cause.message : String(cause);
  return new EtcdError(kindOf(text), endpoint, plainly(text), cause);
}

/**
 * Simplifies an error message by removing details that vary between calls, such as timings. Agents log an error
 * whenever its text changes, so the text must be stable.
 */
function plainly(text: string): string {
  // OpenSSL errors include source file names and a trailing newline. Extract just the reason.
  const refused = /:error:[0-9A-F]+:SSL routines:[^:]*:([^:]+):/.exec(text);
  if (refused !== null) return refused[1]!;
  const lastError = /^14 UNAVAILABLE: No connection established\. Last error: (?:Error: )?(?!null)(.+)$/.exec(
    text,
  );
  if (lastError !== null) return lastError[1]!.replace(/\. Resolution note: *$/, '');
  if (/^4 DEADLINE_EXCEEDED: context deadline exceeded/.test(text)) return 'timed out waiting for a response';
  if (!/^4 DEADLINE_EXCEEDED: Deadline exceeded/.test(text)) return text;
  return neverConnected.test(text) ? connectTimeout : 'timed out waiting for a response';
}

const connectTimeout = 'timed out while connecting';

/** Whether the `reason` of an EtcdError says that the call failed before it had a connection. */
export function isConnectFailure(reason: string): boolean {
  return reason === connectTimeout || /^(connect|getaddrinfo) E/.test(reason);
}

/** Whether the `reason` of an EtcdError says that the TLS handshake failed. */
export function isTlsFailure(reason: string): boolean {
  return tlsErrorPattern.test(reason);
}

/** etcd reads its certificate for each connection, and sends this TLS alert if that fails. */
export function isCertificateReadFailure(tlsError: string): boolean {
  return tlsError.includes('alert internal error');
}

/** Runs an etcd3 call and converts any error to an EtcdError. */
export async function asEtcdError<T>(endpoint: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw toEtcdError(endpoint, error);
  }
}

/** The gRPC status codes used for classification. */
const grpcCode = {
  cancelled: 1,
  deadlineExceeded: 4,
  permissionDenied: 7,
  resourceExhausted: 8,
  unavailable: 14,
  unauthenticated: 16,
};

function kindOf(text: string): EtcdErrorKind {
  const code = Number(/^(\d{1,2}) [A-Z_]+:/.exec(text)?.[1] ?? Number.NaN);
  if (/etcdserver: /.test(text)) return kindOfServerReply(text);
  switch (code) {
    case grpcCode.deadlineExceeded:
      // If the call timed out while connecting, report `unreachable`, because the request was never sent and had no
      // effect.
      return neverConnected.test(text) ? 'unreachable' : 'deadline';
    case grpcCode.permissionDenied:
    case grpcCode.unauthenticated:
      return 'permissionDenied';
    case grpcCode.resourceExhausted:
      return /larger than max/.test(text) ? 'tooLarge' : 'other';
    case grpcCode.unavailable:
      return tlsErrorPattern.test(text) ? 'tls' : 'unreachable';
    case grpcCode.cancelled:
      return 'unreachable';
    default:
      // When etcd 3.5 or older denies a hash request, it returns an internal auth error with the gRPC code UNKNOWN.
      if (/auth: (user not found|user name is empty|permission denied|invalid auth token)/.test(text))
        return 'permissionDenied';
      // Match timeouts by their text, because etcd 3.4 reports them with the gRPC code UNKNOWN when it lacks quorum.
      return /context deadline exceeded/.test(text) ? 'deadline' : 'other';
  }
}

/** Classifies an error returned by the etcd server. The first matching pattern wins. */
function kindOfServerReply(text: string): EtcdErrorKind {
  return serverReplies.find(([pattern]) => pattern.test(text))?.[1] ?? 'other';
}

const serverReplies: readonly (readonly [RegExp, EtcdErrorKind])[] = [
  [/etcdserver: (no leader|leader changed)/, 'noLeader'],
  [
    /etcdserver: (unhealthy cluster|re-configuration failed due to not enough started members)/,
    'unhealthyCluster',
  ],
  [/etcdserver: request timed out/, 'deadline'],
  [
    /etcdserver: (can only promote a learner member which is in sync with leader|invalid downgrade target version)/,
    'notReady',
  ],
  [/etcdserver: (member not found|bad leader transferee)/, 'notFound'],
  [
    /etcdserver: (Peer URLs already exists|member ID already exist|too many learner members|can only promote a learner member)/,
    'conflict',
  ],
  [/etcdserver: not leader/, 'notLeader'],
  [/etcdserver: request is too large/, 'tooLarge'],
  [/etcdserver: rpc not supported for learner/, 'learner'],
  [/etcdserver: mvcc: required revision is a future revision/, 'futureRevision'],
  [/etcdserver: mvcc: required revision has been compacted/, 'compacted'],
  [/etcdserver: (mvcc: database space exceeded|corrupt cluster)/, 'alarmed'],
  // The "user name" errors refer to the client certificate's common name, which etcd uses as the user name.
  [
    /etcdserver: (permission denied|user name (is empty|not found)|invalid auth token|authentication failed)/,
    'permissionDenied',
  ],
  [/etcdserver: server stopped/, 'unreachable'],
];

/**
 * Matches a gRPC timeout that occurred before a connection was established. The message for such a timeout has no
 * `remote_addr`. Server-side etcd timeouts use different wording and do not match.
 */
const neverConnected = /Deadline exceeded after(?!.*remote_addr=)/;

/** Matches the TLS errors that Node.js raises when either side rejects the other's certificate or protocol. */
const tlsErrorPattern =
  /certificate|altnames|self[- ]signed|unable to (verify|get)|alert|SSL routines|wrong version number|EPROTO|CERT_|ERR_TLS/i;
