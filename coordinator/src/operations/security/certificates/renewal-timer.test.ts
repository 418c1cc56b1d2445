import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { renewalTimerNotes } from './renewal-timer.js';

test('the timer covers only the default state directory, and only while it is installed and not masked', async () => {
  const root = mkdtempSync(`${tmpdir()}/renewal-timer-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const state = `${root}/var/lib/etcd-coordinator`;
  const wants = `${root}/usr/lib/systemd/system/timers.target.wants`;
  for (const path of [state, wants, `${root}/etc/systemd/system`]) mkdirSync(path, { recursive: true });
  const uncovered = [expect.stringContaining('certs renew --due')];
  expect(await renewalTimerNotes(state, root)).toEqual(uncovered);
  writeFileSync(`${wants}/etcd-coordinator-certs.timer`, '');
  expect(await renewalTimerNotes(state, root)).toEqual([]);
  expect(await renewalTimerNotes(root, root)).toEqual(uncovered);
  symlinkSync('/dev/null', `${root}/etc/systemd/system/etcd-coordinator-certs.timer`);
  expect(await renewalTimerNotes(state, root)).toEqual(uncovered);
});
