import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { testDirectory } from '../../testing/certified-cluster.js';
import { fakeLink } from '../../testing/fake-agents.js';
import { fetchSnapshot } from './fetch-file.js';

const content = 'a snapshot in chunks';
const sha256 = createHash('sha256').update(content).digest('hex');

const serving = (text: string) =>
  fakeLink(nodeAddresses(1)[0]!, {
    'snapshot.readBinary': ({ offset }) => ({
      bytes: text.length,
      attachment: Buffer.from(text.slice(offset, offset + 3)),
    }),
  });

it('publishes a complete download as a private file', async () => {
  const path = join(testDirectory(), 'saved.db');
  await fetchSnapshot(serving(content), sha256, path);
  expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o077]).toEqual([content, 0]);
});

it.each([
  ['checksum mismatch', content.toUpperCase(), {}],
  ['interrupted', content, { signal: AbortSignal.abort() }],
])('a failed download leaves no file: %s', async (message, text, options) => {
  const directory = testDirectory();
  await expect(fetchSnapshot(serving(text), sha256, join(directory, 'saved.db'), options)).rejects.toThrow(
    message,
  );
  expect(readdirSync(directory)).toEqual([]);
});
