/** Temporary files that a topology refers to, each with the YAML section that names it. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testDirectory } from './certified-cluster.js';

export function temporaryFile(content: string | Uint8Array): string {
  const file = join(testDirectory(), 'file');
  writeFileSync(file, content, { mode: 0o600 });
  return file;
}

/** The endpoint does not exist, so the test must replace `claimBackupDestination`. */
export function s3Section(): string {
  const s3 = {
    endpoint: 'https://s3.invalid',
    bucket: 'backups',
    credentialsFile: temporaryFile('aws_access_key_id = id\naws_secret_access_key = secret\n'),
    recipients: ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'],
  };
  return `snapshots: ${JSON.stringify({ every: '1h', s3 })}\n`;
}

export function webhookSection(): string {
  return `webhook: { urlFile: ${temporaryFile('https://webhook.invalid')} }\n`;
}

/** Writes the ELF header of an x64 program. */
export function x64Binary() {
  const bytes = Buffer.alloc(64);
  bytes.write('\x7fELF\x02\x01');
  bytes.writeUInt16LE(0x3e, 18);
  const file = temporaryFile(bytes);
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return {
    bytes,
    file,
    sha256,
    section: `etcd: ${JSON.stringify({ install: { from: 'file', file, sha256 } })}\n`,
  };
}
