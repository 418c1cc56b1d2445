import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const source = readFileSync(new URL('etcd-agent/keep-tmp-access.sh', import.meta.url), 'utf8');

/** Runs the function as the package's scripts do, and returns the drop-ins that it has added. */
function addedDropIns(existing) {
  const directory = mkdtempSync(join(tmpdir(), 'keep-tmp-access-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  if (existing !== undefined) writeFileSync(join(directory, 'override.conf'), `[Service]\n${existing}\n`);
  const script = source.replace('/etc/systemd/system/etcd-agent.service.d', directory);
  execFileSync('sh', ['-ec', `${script}\nkeep_tmp_access`]);
  return readdirSync(directory)
    .filter((name) => name !== 'override.conf')
    .map((name) => readFileSync(join(directory, name), 'utf8'));
}

test.each(['PrivateTmp=no', 'PrivateTmp = false'])('an agent with %s keeps its access to /tmp', (setting) => {
  expect(addedDropIns(setting)).toEqual(['[Service]\nTemporaryFileSystem=\n']);
});

test.each([undefined, 'PrivateTmp=yes', '#PrivateTmp=no', 'PrivateTmp=no\nTemporaryFileSystem=/srv'])(
  'no drop-in is added if the existing one has %j',
  (setting) => {
    expect(addedDropIns(setting)).toEqual([]);
  },
);
