import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runProgram } from '../process/run-program.js';
import { needsSystemdAnalyze } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { renderBaseUnit, renderDropIn } from './unit-file.js';
import { renderSandbox, sandboxFileName } from './unit-sandbox.js';

const noRoot = 'InaccessiblePaths=-/root';
const emptyTmp = 'TemporaryFileSystem=/tmp:mode=1777 /var/tmp:mode=1777';
const dataDir = '/var/lib/etcd/default.etcd';
const pathRestrictions = (text: string) =>
  text.split('\n').filter((line) => /^(ProtectSystem|InaccessiblePaths|TemporaryFileSystem)=/.test(line));

test.each([
  [{ dataDir }, ['ProtectSystem=full', noRoot, emptyTmp]],
  [{ dataDir: '/data' }, ['ProtectSystem=full', noRoot, emptyTmp]],
  [{ dataDir: '/roots/etcd' }, ['ProtectSystem=full', noRoot, emptyTmp]],
  [{ dataDir: '/root/etcd/data' }, ['ProtectSystem=full', emptyTmp]],
  [{ dataDir: '/usr/local/etcd' }, [noRoot, emptyTmp]],
  [{ dataDir, walDir: '/var/tmp/wal' }, ['ProtectSystem=full', noRoot]],
])('the sandbox omits settings that would block the data or WAL directory: %j', (directories, settings) => {
  expect(pathRestrictions(renderSandbox(directories))).toEqual(settings);
});

test('every line is a setting with a plain value, or a comment', () => {
  const lines = renderSandbox({ dataDir: '/root/x' }).split('\n');
  expect(lines.at(-1)).toBe('');
  for (const line of lines.slice(0, -1)) expect(line).toMatch(/^(# .*|\[Service\]|[A-Za-z]+=[ -~]*)$/);
});

test.runIf(needsSystemdAnalyze())('systemd-analyze verify accepts every sandbox setting', async () => {
  const directory = temporaryDirectory();
  const unit = { binary: '/bin/true', environmentFile: '/x', firstStartPermitFile: '/y', dataDir };
  const write = (name: string, text: string) => writeFileSync(join(directory, name), text);
  mkdirSync(join(directory, 'etcd.service.d'));
  write('etcd.service', renderBaseUnit(unit));
  write('etcd.service.d/zz-etcd-agent.conf', renderDropIn(unit));
  const verifyWarnings = async (text: string) => {
    write(`etcd.service.d/${sandboxFileName}`, text);
    const args = ['verify', '--man=no', join(directory, 'etcd.service')];
    const { stderr } = await runProgram('systemd-analyze', args, { timeoutMs: 120_000 });
    return stderr.split('\n').filter((line) => line.includes('sandbox.conf'));
  };
  expect(await verifyWarnings(renderSandbox(unit))).toEqual([]);
  expect(await verifyWarnings(renderSandbox(unit).replace('ProtectClock=', 'ProtectClocks='))).toHaveLength(
    1,
  );
});
