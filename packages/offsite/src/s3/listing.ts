/** Paginated listings. A listing is either complete or an error, because retention decides what to delete from it. */
import type { Client, S3Request } from './client.js';
import { elements, isBalanced, isDocument, textOf } from './xml.js';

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

/** These limits stop a server that never finishes. Hourly snapshots reach them after more than 25 years. */
const pagesMax = 2_000;
const entriesMax = 500_000;

interface Listing<T> {
  readonly request: S3Request;
  readonly root: string;
  readonly entry: string;
  /** Maps the query parameters of the next page to the elements that hold their values. */
  readonly markers: Readonly<Record<string, string>>;
  readonly parse: (xml: string, serverNowMs: number) => T | undefined;
  readonly isEnough?: ((entry: T) => boolean) | undefined;
}

/** Narrows a listing to save requests. The result may still include objects outside these bounds. */
export interface ListBounds {
  readonly startAfter?: string;
  /** Ends the listing after the page on which this is first true. */
  readonly isEnough?: (object: StoredObject) => boolean;
}

export function listObjects(
  client: Client,
  prefix: string,
  { startAfter, isEnough }: ListBounds = {},
): Promise<StoredObject[]> {
  return listAll(client, {
    request: {
      action: 'list',
      subject: prefix,
      method: 'GET',
      query: { 'list-type': '2', prefix, ...(startAfter && { 'start-after': startAfter }) },
    },
    isEnough,
    root: 'ListBucketResult',
    entry: 'Contents',
    markers: { 'continuation-token': 'NextContinuationToken' },
    parse(xml) {
      const key = textOf(xml, 'Key');
      const sizeBytes = Number(textOf(xml, 'Size'));
      const modifiedAt: string | null = new Date(textOf(xml, 'LastModified') ?? '').toJSON();
      return key && modifiedAt && sizeBytes >= 0 ? { key, sizeBytes, modifiedAt } : undefined;
    },
  });
}

export function listUnfinishedUploads(client: Client, prefix: string): Promise<UnfinishedUpload[]> {
  const action = 'list the unfinished uploads in';
  return listAll(client, {
    request: { action, subject: prefix, method: 'GET', query: { uploads: '', prefix } },
    root: 'ListMultipartUploadsResult',
    entry: 'Upload',
    markers: { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' },
    parse(xml, serverNowMs) {
      const [key, uploadId] = [textOf(xml, 'Key'), textOf(xml, 'UploadId')];
      const startedMs = Date.parse(textOf(xml, 'Initiated') ?? '');
      const ageMs = startedMs > 0 ? Math.max(0, serverNowMs - startedMs) : undefined;
      return key && uploadId ? { key, uploadId, ageMs } : undefined;
    },
  });
}

async function listAll<T extends { key: string }>(client: Client, listing: Listing<T>): Promise<T[]> {
  const { request } = listing;
  const found: T[] = [];
  const visited = new Set<string>();
  let marker: Record<string, string> | null = {};
  while (marker !== null) {
    visited.add(JSON.stringify(marker));
    marker = await client.call({ ...request, query: { ...request.query, ...marker } }, (xml, headers) => {
      if (!isDocument(xml, listing.root) || !isWellFormed(xml, listing.entry)) return undefined;
      const serverNowMs = Date.parse(headers.date ?? '') || Date.now();
      let isEnough = false;
      for (const element of elements(xml, listing.entry)) {
        const entry = listing.parse(element, serverNowMs);
        if (entry === undefined || found.length >= entriesMax) return undefined;
        if (entry.key.startsWith(request.subject)) found.push(entry);
        isEnough ||= listing.isEnough?.(entry) === true;
      }
      if (isEnough || textOf(xml, 'IsTruncated') !== 'true') return null;
      const next: Record<string, string> = {};
      for (const [parameter, element] of Object.entries(listing.markers)) {
        const value = textOf(xml, element);
        if (value) next[parameter] = value;
      }
      return visited.has(JSON.stringify(next)) || visited.size >= pagesMax ? undefined : next;
    });
  }
  return found;
}

/** Rejects the damage that would make a page look shorter than it is, or like the last one. */
function isWellFormed(xml: string, entry: string): boolean {
  return (
    isBalanced(xml, entry) &&
    isBalanced(xml, 'IsTruncated') &&
    elements(xml, entry).every((element) => elements(element, 'Key').length === 1) &&
    /^(true|[Ff]alse)$/.test(textOf(xml, 'IsTruncated') ?? 'false')
  );
}
