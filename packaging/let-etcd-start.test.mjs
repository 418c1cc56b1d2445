// What a removal does to etcd's drop-in, with the drop-in that the product really writes.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { renderDropIn } from '../packages/platform/dist/systemd/unit-file.js';

let folder;
let dropIn;
let clearance;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'let-etcd-start-'));
  dropIn = join(folder, 'zz-etcd-agent.conf');
  clearance = join(folder, 'clear%ed');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function written(diskVerifiedFile = clearance) {
  return renderDropIn({
    binary: '/usr/bin/etcd',
    environmentFile: '/etc/etcd/etcd.conf',
    dataDir: '/var/lib/etcd/default.etcd',
    firstStartPermitFile: '/run/etcd-agent/may-start-empty',
    ...(diskVerifiedFile === undefined ? {} : { diskVerifiedFile }),
    logFile: '/x',
  });
}

/** The function of the scripts, on our drop-in, beside an etcd that runs or does not. */
function remove(etcdRuns) {
  const text = readFileSync(new URL('etcd-agent/let-etcd-start.sh', import.meta.url), 'utf8');
  const ours = text.replace('/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf', dropIn);
  const script = `set -e\nsystemctl() { ${etcdRuns ? 'true' : 'false'}; }\n${ours}\nlet_etcd_start`;
  return execFileSync('/bin/sh', ['-c', script], { encoding: 'utf8' });
}

function settings(text) {
  return text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
}

const isClearanceCondition = (line) => / (wait|check|fallback|stopping|stopped)$/.test(line);

test("removing the agent package lets etcd start without the agent's approval, but still not on an empty data directory", () => {
  writeFileSync(dropIn, written());
  writeFileSync(clearance, '');
  expect(settings(written()).filter(isClearanceCondition)).toHaveLength(5);
  expect(remove(false)).toContain('etcd starts without an agent');
  const after = readFileSync(dropIn, 'utf8');
  expect(settings(after)).toEqual([
    ...settings(written()).filter((line) => !isClearanceCondition(line)),
    ...['[Unit]', 'RequiresMountsFor=/var/lib/etcd/default.etcd', 'StartLimitIntervalSec=0'],
    ...['[Service]', 'Restart=always', 'RestartSec=2s'],
  ]);
  expect(after).toMatch(/^ExecStartPre=\+.* check-data$/m);
  // Still known as the agent's own, for the agent that may come back.
  expect(after.split('\n')[0]).toBe(written().split('\n')[0]);
});

test('removing the agent package also deletes the approval checks from an etcd drop-in written by an older agent', () => {
  const path = clearance.replace('%', '%%');
  const kept = ['[Unit]', 'ConditionPathExists=|/run/etcd-agent/may-start-empty'];
  const removed = [`ConditionPathExists=${path}`, `ExecCondition=+/bin/sh -c '{ read -r boot; } <"${path}"'`];
  writeFileSync(dropIn, ['# Written by etcd-agent', ...kept, ...removed, ''].join('\n'));
  writeFileSync(clearance, '');
  remove(false);
  expect(settings(readFileSync(dropIn, 'utf8'))).toEqual(kept);
});

test("removing the agent package while etcd is running deletes the checks that require the agent's approval to start", () => {
  writeFileSync(dropIn, written());
  remove(true);
  expect(settings(readFileSync(dropIn, 'utf8')).filter(isClearanceCondition)).toEqual([]);
});

test('after the agent package is removed, a stopped etcd whose data was not approved stays blocked, and an unblock command is printed', () => {
  writeFileSync(dropIn, written());
  const output = remove(false);
  expect(readFileSync(dropIn, 'utf8')).toBe(written());
  expect(output).toContain(`mv ${dropIn}.without-agent ${dropIn}`);
  expect(settings(readFileSync(`${dropIn}.without-agent`, 'utf8')).filter(isClearanceCondition)).toEqual([]);
});

test("removing the agent package changes nothing if the etcd drop-in is missing or has no check for the agent's approval", () => {
  expect(remove(false)).toBe('');
  expect(readdirSync(folder)).toEqual([]);
  writeFileSync(dropIn, written().replace(/^# BEGIN.*^# END.*?\n/ms, ''));
  const before = readFileSync(dropIn, 'utf8');
  expect(remove(true)).toBe('');
  expect(readFileSync(dropIn, 'utf8')).toBe(before);
  expect(existsSync(`${dropIn}.new`)).toBe(false);
});
