import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { S3Client } from './client.js';
import { listObjects } from './listing.js';
import { childText, escapeXml, parseXmlRoot } from './xml.js';

const seeded = { seed: 1, numRuns: 1_000 };
const fragment = fc.constantFrom(...'<Key> </Key> & &amp; &# &#x ; 0 9 999999 fffff d800 lt é'.split(' '));
const keyOf = (markup: string) => childText(parseXmlRoot(`<Contents><Key>${markup}</Key></Contents>`), 'Key');

test('any text survives escaping, and malformed markup never expands', async () => {
  const property = fc.property(fc.string({ unit: fragment }), (text) => {
    expect(keyOf(escapeXml(text))).toBe(text);
    expect(keyOf(text)?.length ?? 0).toBeLessThanOrEqual(text.length);
  });
  await fc.assert(property, seeded);
});

test('a document that uses a custom entity is rejected', () => {
  expect(parseXmlRoot('<!DOCTYPE Key [<!ENTITY name "value">]><Key>&name;</Key>')).toBeUndefined();
});

test('a control character in a key and spaces before the declaration are accepted', () => {
  expect(keyOf('a&#x1b;&#x01;&#xA;&#x0d;&#x22;')).toBe('a\ufffd\ufffd\n\r"');
  expect(parseXmlRoot('  <?xml version="1.0"?>\n <Result/>')?.name).toBe('Result');
});

test('a listing with a damaged page is an error, or has as many objects as the bucket', async () => {
  const object =
    '<Contents><Key>key</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>';
  const page = (more: string) => `<ListBucketResult>${more}${object}\n${object}</ListBucketResult>`;
  const first = page('<IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>');
  const invalid = new Error('the response is invalid');
  const list = (text: string) => {
    const call: S3Client['call'] = async ({ query }, parse) => {
      const result = parse(
        query?.['continuation-token'] ? page('<IsTruncated>false</IsTruncated>') : text,
        {},
      );
      if (result === undefined) throw invalid;
      return result;
    };
    return listObjects({ call } as S3Client, '').then(
      ({ length }) => length,
      (error: unknown) => error,
    );
  };
  expect(await list(first)).toBe(4);
  const offset = fc.noBias(fc.nat(first.length));
  const removed = fc.constantFrom(0, 1, 5, first.length);
  const property = fc.property(offset, removed, fc.string({ maxLength: 3 }), async (at, count, other) => {
    expect([4, invalid]).toContain(await list(`${first.slice(0, at)}${other}${first.slice(at + count)}`));
  });
  await fc.assert(property, seeded);
});
