/** Checks that the built-in supervisor and the systemd shell script write identical start records. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linuxFiles } from '../files/linux-files.js';
import { renderUnitScript } from '../systemd/unit-file.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { nextStartupConfig, readStartupConfig, recordStartupConfig } from './startup-config.js';

function world() {
  const directory = temporaryDirectory();
  const at = (name: string) => join(directory, name);
  const unit = {
    binary: at('etcd 100%'),
    environmentFile: at('etcd.conf'),
    dataDir: at('data'),
    firstStartPermitFile: at('permit'),
    startedWithFile: at('started-with'),
    trustFiles: [at('ca.pem'), at('peer ca.pem')],
  };
  writeFileSync(unit.binary, 'program');
  writeFileSync(unit.environmentFile, 'ETCD_NAME="etcd0"\nETCD_SNAPSHOT_COUNT="5"\n');
  for (const path of unit.trustFiles) writeFileSync(path, path);
  return unit;
}

/** Runs the drop-in's `ExecStartPre=` as systemd would. */
function startBySystemd(unit: ReturnType<typeof world>): void {
  execFileSync('/bin/sh', ['-c', renderUnitScript(unit), 'script', 'record'], { stdio: 'ignore' });
}

test('systemd and the built-in supervisor write the same record of the binary, CA files and settings that etcd started with', async () => {
  const unit = world();
  startBySystemd(unit);
  const bySystemd = readFileSync(unit.startedWithFile, 'utf8');
  rmSync(unit.startedWithFile);
  await recordStartupConfig(linuxFiles, unit);
  expect(readFileSync(unit.startedWithFile, 'utf8')).toBe(bySystemd);
  const recorded = await readStartupConfig(linuxFiles, unit.startedWithFile);
  expect(recorded).toEqual(await nextStartupConfig(linuxFiles, unit));
  expect(recorded!.settings).toBe(readFileSync(unit.environmentFile, 'utf8'));
});

test('a change to the binary, a CA file or a setting since etcd started is detected', async () => {
  const unit = world();
  startBySystemd(unit);
  const recorded = (await readStartupConfig(linuxFiles, unit.startedWithFile))!;
  writeFileSync(`${unit.binary}.new`, 'program');
  renameSync(`${unit.binary}.new`, unit.binary);
  expect(await nextStartupConfig(linuxFiles, unit)).toMatchObject({
    program: expect.not.stringMatching(`^${recorded.program}$`),
    trust: recorded.trust,
    settings: recorded.settings,
  });
  appendFileSync(unit.trustFiles[1]!, 'another CA');
  appendFileSync(unit.environmentFile, 'ETCD_QUOTA_BACKEND_BYTES="1"\n');
  const now = await nextStartupConfig(linuxFiles, unit);
  expect(now.trust).not.toBe(recorded.trust);
  expect(now.settings).not.toBe(recorded.settings);
});

test("if etcd's CA and settings files are missing at a start, the record of what it last started with is removed", async () => {
  const unit = world();
  startBySystemd(unit);
  rmSync(unit.trustFiles[0]!);
  rmSync(unit.environmentFile);
  startBySystemd(unit);
  expect(existsSync(unit.startedWithFile)).toBe(false);
  await recordStartupConfig(linuxFiles, unit);
  expect(await readStartupConfig(linuxFiles, unit.startedWithFile)).toBeUndefined();
});

test('a binary that was modified after the running etcd started is recorded as different from the one in use', async () => {
  const unit = world();
  await recordStartupConfig(linuxFiles, unit, new Date(Date.now() + 60_000));
  expect(await readStartupConfig(linuxFiles, unit.startedWithFile)).toEqual(
    await nextStartupConfig(linuxFiles, unit),
  );
  await recordStartupConfig(linuxFiles, unit, new Date(0));
  expect((await readStartupConfig(linuxFiles, unit.startedWithFile))?.program).toBe('0:0');
});

test('if the record cannot be written, the stale record is removed and the start continues', async () => {
  const unit = world();
  await recordStartupConfig(linuxFiles, unit);
  await recordStartupConfig(
    { ...linuxFiles, writeAtomic: () => Promise.reject(new Error('disk full')) },
    unit,
  );
  expect(existsSync(unit.startedWithFile)).toBe(false);
  expect(existsSync(unit.environmentFile)).toBe(true);
});
