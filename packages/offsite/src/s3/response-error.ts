/** Classifies an error response. The response is untrusted, and some servers repeat the request's headers in it. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Credentials } from '../formats/credentials.js';
import { OffsiteError, type OffsiteErrorKind } from '../formats/offsite-error.js';
import { childElements, childText, parseXmlRoot } from './xml.js';

export interface ErrorResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface S3RequestContext {
  /** The IAM action that the request needs, such as `s3:PutObject`. */
  readonly permission: string;
  readonly isMultipartWrite: boolean;
  readonly region: string;
  readonly credentials: Credentials;
  readonly nowMs: number;
}

/** Signature Version 4 allows 15 minutes. The Date header has whole seconds and takes time to arrive. */
const skewMsMax = 14.5 * 60_000;
const quotedCharactersMax = 200;

const pathStyleCodes =
  /^(SecondLevelDomainForbidden|PathStyleDomainForbidden|VirtualHostDomainRequired|InvalidPathAccess)$/;
/** These are retried regardless of the status, which is 200 if a multipart upload fails during completion. */
const transientCodes =
  /^(InternalError|ServiceUnavailable|SlowDown|OperationAborted|(KMS\.)?Throttling(Exception)?)$/;
const kmsPermissions = 'kms:GenerateDataKey and kms:Decrypt';

export function responseError(
  { status, headers, text }: ErrorResponse,
  facts: S3RequestContext,
): OffsiteError {
  const quote = (value: string | undefined) => printable(value ?? '', facts.credentials);
  const root = parseXmlRoot(text);
  // Some servers nest the error in an <ErrorResponse>.
  const body = root && (childElements(root, 'Error')[0] ?? root);
  const code = quote(childText(body, 'Code'));
  const detail = quote(childText(body, 'Message'));
  const message = `HTTP ${status}${code && ` ${code}`}${detail && ` (${detail})`}`;
  const error = (kind: OffsiteErrorKind, likelyCause: string, retryable?: boolean) =>
    new OffsiteError(kind, message, likelyCause, retryable);

  const skewMs = facts.nowMs - Date.parse(headers.date ?? '');
  if (code === 'RequestTimeTooSkewed' || (status === 403 && Math.abs(skewMs) > skewMsMax))
    return error('clockSkew', `${describeSkew(skewMs)} Synchronize both clocks with NTP.`);
  const region = quote(headers['x-amz-bucket-region']?.toString() ?? childText(body, 'Region'));
  const isOtherRegion = region !== '' && region !== facts.region;
  if (/^(PermanentRedirect|InvalidRegion|IllegalLocation)/.test(code) || (isOtherRegion && status <= 400))
    return error(
      'wrongRegion',
      `The bucket is in ${isOtherRegion ? `the region ${region}` : 'another region'}. Correct the region and the endpoint.`,
    );
  if (code === 'AuthorizationHeaderMalformed')
    return error(
      'wrongRegion',
      `The server rejects the region ${facts.region} or the form of the access key ID.`,
    );
  if (/^(ExpiredToken|InvalidToken|TokenRefreshRequired)/.test(code))
    return error(
      'wrongCredentials',
      'The session token is invalid or has expired. Update the credentials file or program.',
    );
  if (/^(InvalidAccessKeyId|SignatureDoesNotMatch|InvalidSecurity)/.test(code) || status === 401)
    return error(
      'wrongCredentials',
      'The access key ID or the secret key is wrong. Check the credentials file or program.',
    );
  if (code === 'NoSuchBucket')
    return error('missingBucket', 'The bucket does not exist. Check its name, or create it.');
  if (status === 507 || /Quota|StorageFull|Insufficient(Storage|Capacity)|cap exceeded/i.test(code + detail))
    return error('bucketFull', 'The bucket or the server is full. Raise its quota, or keep fewer backups.');
  if (pathStyleCodes.test(code))
    return error(
      'wrongAddressing',
      'The server rejects path-style requests. Set snapshots.s3.addressing to virtual, and use a host name in the endpoint.',
    );
  if (code === 'InvalidObjectState')
    return error(
      'archived',
      "The object is in an archive storage class. Restore it with the provider's tools, and exclude the backups from lifecycle rules that archive objects.",
    );
  if (/^(AllAccessDisabled|AccountProblem|UserDisable)$/.test(code))
    return error(
      'accessDenied',
      "The provider has disabled the account or the bucket. Check the account's status and billing.",
    );
  const isDenied = status === 403 || code === 'AccessDenied';
  // The denied action follows a long ARN, so `detail` may be truncated before it.
  if (
    (code.startsWith('KMS.') && status < 500 && !transientCodes.test(code)) ||
    (isDenied && /\bkms:/.test(text))
  )
    return error(
      isDenied ? 'accessDenied' : 'badResponse',
      `The bucket's KMS key cannot be used. Check that it is enabled and that the credentials have ${kmsPermissions} for it.`,
    );
  const kmsHint = facts.isMultipartWrite
    ? ` If the bucket has a KMS key, multipart uploads also need ${kmsPermissions}.`
    : '';
  if (isDenied)
    return error(
      'accessDenied',
      `The credentials lack the permission ${facts.permission} for this bucket and prefix, or the bucket name is wrong.${kmsHint}`,
    );
  if (code === 'NoSuchKey') return error('notFound', 'The object does not exist. It may have been deleted.');
  if (code === 'NoSuchUpload')
    return error(
      'notFound',
      'The server or another client aborted the multipart upload. Upload the file again.',
    );
  if (/^(BadDigest|XAmzContentSHA256Mismatch|IncompleteBody|RequestTimeout)$/.test(code))
    return error(
      'serverError',
      'The data was damaged or delayed in transit. Check the network and any proxy.',
    );
  if ((status >= 500 && status !== 501) || [408, 429].includes(status) || transientCodes.test(code))
    return error(
      'serverError',
      'The storage server is failing, overloaded or out of disk space. Check its log.',
    );
  if (status >= 300 && status < 400)
    return error(
      'badResponse',
      'Redirects are not followed. Set the endpoint to the address of the S3 API itself.',
    );
  if (code !== '')
    return error(
      'badResponse',
      "The storage server rejected the request. Look up the error code in the server's documentation.",
    );
  return error('badResponse', notS3EndpointAdvice);
}

export const notS3EndpointAdvice =
  "Check that the endpoint is the server's S3 API, not its web console or another service.";

function describeSkew(skewMs: number): string {
  if (!(Math.abs(skewMs) >= 60_000)) return "The clock of this host differs from the storage server's.";
  const minutes = Math.round(Math.abs(skewMs) / 60_000);
  return `The clock of this host is ${minutes} min ${skewMs > 0 ? 'ahead of' : 'behind'} the storage server's.`;
}

/** Removes secrets and control characters from the server's text, and shortens it. */
function printable(text: string, { proxyAuth, ...keys }: Credentials): string {
  const proxySecrets = proxyAuth
    ? [Buffer.from(proxyAuth).toString('base64'), proxyAuth.slice(proxyAuth.indexOf(':') + 1)]
    : [];
  const secrets = [...Object.values(keys), ...proxySecrets]
    .flatMap((secret) => (secret ? [secret, encodeURIComponent(secret)] : []))
    .sort((a, b) => b.length - a.length);
  return secrets
    .reduce((rest, secret) => rest.replaceAll(secret, '[redacted]'), text)
    .replace(/[^ -~]+/g, ' ')
    .trim()
    .slice(0, quotedCharactersMax);
}
