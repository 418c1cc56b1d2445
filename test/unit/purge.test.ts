/** Runs the Debian package's purge script on a temporary root directory. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { agentFiles } from '../worlds/state-files/table.js';

const script = readFileSync(new URL('../../packaging/etcd-agent/deb/postrm.sh', import.meta.url), 'utf8');
const ownFiles = Object.values(agentFiles)
  .flat()
  .filter((name) => !name.startsWith('snapshots/old.'))
  .map((name) => `state/${name}`);

function filesAfterPurge(names: readonly string[]): string[] {
  const root = mkdtempSync(join(tmpdir(), 'purge-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const name of names) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), '');
  }
  const input = script
    .replaceAll('/var/lib/etcd-agent', `${root}/state`)
    .replaceAll('/etc/etcd-agent', `${root}/config`)
    .replaceAll('/run/systemd/system', `${root}/none`);
  execFileSync('/bin/sh', ['-s', 'purge'], { input, cwd: root, stdio: 'pipe' });
  return readdirSync(root, { recursive: true, encoding: 'utf8' });
}

test('a purge deletes every state file of the agent', () => {
  expect(
    filesAfterPurge([
      ...ownFiles,
      'state/identity.previous-1.json',
      'state/coordinator.state.previous-1',
      'state/agent.lock.3',
    ]),
  ).toEqual([]);
});

test.each([
  'state/notes.json',
  'state/snapshots/trial/mine',
  'state/snapshots/a.snapshot.db',
  'state/keys/member/wal/0.wal',
  'config/keys/mine',
])('a purge keeps %s', (name) => {
  expect(filesAfterPurge([...ownFiles, name])).toContain(name);
});
