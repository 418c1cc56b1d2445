/** Paginated listings. A listing is either complete or an error, because retention decides what to delete from it. */
import type { IncomingHttpHeaders } from 'node:http';
import type { XmlElement } from '@rgrove/parse-xml';
import { OffsiteError } from '../formats/offsite-error.js';
import type { S3Client, S3Request } from './client.js';
import { childElements, childText, parseXmlRoot } from './xml.js';

export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  /** ISO 8601, by the server's clock. */
  readonly modifiedAt: string;
}

export interface UnfinishedUpload {
  readonly key: string;
  readonly uploadId: string;
  /** By the server's clock. Undefined if the server does not report when the upload started. */
  readonly ageMs: number | undefined;
}

/** Stops a server that never finishes. At one segment every five seconds, a log reaches it after 15 years. */
const pagesMax = 100_000;
/** Bounds the memory of a listing that is returned in one piece. */
const entriesMax = 500_000;

type Query = Readonly<Record<string, string>>;

interface Listing<T> {
  readonly request: S3Request;
  readonly root: string;
  readonly entry: string;
  readonly parse: (xml: XmlElement, serverNowMs: number) => T | undefined;
  /** Returns the query that continues a truncated page. */
  readonly next: (xml: XmlElement, last: T | undefined) => Query | undefined;
}

/** Narrows a listing to save requests. The result may still include objects outside these bounds. */
export interface ListBounds {
  readonly startAfter?: string;
  /** Ends the listing after the page on which this is first true. */
  readonly isEnough?: (object: StoredObject) => boolean;
}

export function listObjects(
  client: S3Client,
  prefix: string,
  { startAfter, isEnough }: ListBounds = {},
): Promise<StoredObject[]> {
  return collect(objectPages(client, prefix, startAfter), prefix, isEnough);
}

export function objectPages(
  client: S3Client,
  prefix: string,
  startAfter?: string,
): AsyncGenerator<StoredObject[]> {
  const query = { 'list-type': '2', prefix, ...(startAfter && { 'start-after': startAfter }) };
  return pagesOf<StoredObject>(client, {
    request: { action: 'list', subject: prefix, method: 'GET', query },
    root: 'ListBucketResult',
    entry: 'Contents',
    next(xml, last) {
      const token = childText(xml, 'NextContinuationToken');
      if (token) return { ...query, 'continuation-token': token };
      // Some servers implement only the first version of this request, and have ignored `start-after` too.
      return last && { prefix, marker: startAfter && startAfter > last.key ? startAfter : last.key };
    },
    parse(xml) {
      const key = childText(xml, 'Key');
      const sizeBytes = Number(childText(xml, 'Size'));
      const modifiedAt: string | null = new Date(childText(xml, 'LastModified') ?? '').toJSON();
      return key && modifiedAt && sizeBytes >= 0 ? { key, sizeBytes, modifiedAt } : undefined;
    },
  });
}

export function listUnfinishedUploads(client: S3Client, prefix: string): Promise<UnfinishedUpload[]> {
  const query = { uploads: '', prefix };
  const pages = pagesOf<UnfinishedUpload>(client, {
    request: { action: 'list the unfinished uploads in', subject: prefix, method: 'GET', query },
    root: 'ListMultipartUploadsResult',
    entry: 'Upload',
    next(xml) {
      const key = childText(xml, 'NextKeyMarker');
      const uploadId = childText(xml, 'NextUploadIdMarker');
      return {
        ...query,
        ...(key && { 'key-marker': key }),
        ...(uploadId && { 'upload-id-marker': uploadId }),
      };
    },
    parse(xml, serverNowMs) {
      const key = childText(xml, 'Key');
      const uploadId = childText(xml, 'UploadId');
      const startedMs = Date.parse(childText(xml, 'Initiated') ?? '');
      const ageMs = startedMs > 0 ? Math.max(0, serverNowMs - startedMs) : undefined;
      return key && uploadId ? { key, uploadId, ageMs } : undefined;
    },
  });
  return collect(pages, prefix);
}

async function collect<T>(
  pages: AsyncIterable<T[]>,
  prefix: string,
  isEnough?: (entry: T) => boolean,
): Promise<T[]> {
  const found: T[] = [];
  for await (const page of pages) {
    for (const entry of page) found.push(entry);
    if (page.some((entry) => isEnough?.(entry))) break;
    if (found.length > entriesMax)
      throw new OffsiteError(
        'badResponse',
        `${prefix} has more than ${entriesMax} objects to read`,
        'Start from a newer snapshot, or delete objects that are no longer needed.',
      );
  }
  return found;
}

async function* pagesOf<T extends { key: string }>(
  client: S3Client,
  listing: Listing<T>,
): AsyncGenerator<T[]> {
  const { request } = listing;
  const visited = new Set<string>();
  const parsePage = (
    text: string,
    { date = '' }: IncomingHttpHeaders,
  ): { entries: T[]; next?: Query } | undefined => {
    const xml = parseXmlRoot(text);
    if (xml?.name !== listing.root) return undefined;
    const serverNowMs = Date.parse(date) || Date.now();
    const entries = childElements(xml, listing.entry).map((element) => listing.parse(element, serverNowMs));
    if (!entries.every((entry) => entry !== undefined)) return undefined;
    const isTruncated = childText(xml, 'IsTruncated') ?? 'false';
    if (/^[Ff]alse$/.test(isTruncated)) return { entries };
    if (isTruncated !== 'true') return undefined;
    const next = listing.next(xml, entries.at(-1));
    const isStuck = next === undefined || visited.has(JSON.stringify(next)) || visited.size >= pagesMax;
    return isStuck ? undefined : { entries, next };
  };
  for (let { query } = request; query !== undefined;) {
    visited.add(JSON.stringify(query));
    const page = await client.call({ ...request, query }, parsePage);
    yield page.entries.filter(({ key }) => key.startsWith(request.subject));
    query = page.next;
  }
}
