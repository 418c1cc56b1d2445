/** Where backups are stored. The validators never repeat their input, which could be a misplaced secret. */
import * as z from 'zod';

const checked = (problemOf: (text: string) => string | undefined) =>
  z.string().superRefine((text, context) => {
    const message = problemOf(text);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });

export const s3DestinationSchema = z.strictObject({
  endpoint: checked(endpointProblem),
  bucket: checked(bucketProblem),
  prefix: checked(prefixProblem),
  region: z.string().regex(/^[\w-]{1,64}$/, 'must be a region name, such as us-east-1'),
  /** The default depends on the endpoint; see `bucketUrl`. */
  addressing: z.enum(['path', 'virtual']).optional(),
  /** PEM certificates that replace the public CAs. */
  ca: z.string().optional(),
  proxy: checked(proxyProblem).optional(),
});

export type S3Destination = z.infer<typeof s3DestinationSchema>;

export function describeDestination({ endpoint, bucket, prefix }: S3Destination): string {
  return `s3://${bucket}${prefix === '' ? '' : `/${prefix}`} at ${endpoint}`;
}

export function endpointProblem(text: string): string | undefined {
  const url = parseUrl(text, /^https?:\/\//i);
  if (url === undefined) return 'must be a URL, such as https://s3.eu-central-1.amazonaws.com';
  if (url.username !== '' || url.password !== '')
    return 'must not contain credentials; put them in the credentials file';
  return hasPath(url) ? 'must not contain a path; set the bucket and the prefix separately' : undefined;
}

export function proxyProblem(text: string): string | undefined {
  if (text.includes('@'))
    return 'must not contain credentials; add "proxy_auth = USER:PASSWORD" to the credentials file';
  const url = parseUrl(text, /^http:\/\//i);
  return url === undefined || hasPath(url)
    ? 'must be an http:// URL without a path, such as http://proxy.example.com:3128'
    : undefined;
}

export function bucketProblem(text: string): string | undefined {
  return /^[A-Za-z0-9][\w.-]{1,253}[A-Za-z0-9]$/.test(text)
    ? undefined
    : 'must be a bucket name of at least 3 letters, digits, dots or hyphens, without s3:// or a path';
}

/** A trailing slash is allowed and makes no difference. */
export function prefixProblem(text: string): string | undefined {
  if (text === '') return undefined;
  const segments = text.replace(/\/$/, '').split('/');
  return text.length <= 512 && segments.every((segment) => /^(?!\.\.?$)[\w.=@+-]+$/.test(segment))
    ? undefined
    : 'must be a relative path of letters, digits and . _ - = @ +, such as backups/etcd';
}

function parseUrl(text: string, scheme: RegExp): URL | undefined {
  return scheme.test(text) && !/[\s\p{Cc}]/u.test(text) && URL.canParse(text) ? new URL(text) : undefined;
}

function hasPath(url: URL): boolean {
  return url.pathname !== '/' || url.search !== '' || url.hash !== '';
}
