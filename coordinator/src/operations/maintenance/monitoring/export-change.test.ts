import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as names from '../../../store/ca/monitor.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { resultOfChange } from '../../runner/run-change.js';
import { monitoringExportChange } from './export-change.js';
import * as generation from './generated-files.js';
import { monitoringFileNames } from './plan/scrape-config.js';

async function setUp() {
  const cluster = await runningCluster();
  const directory = mkdtempSync(join(tmpdir(), 'monitoring-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  vi.spyOn(names, 'nodesWithoutServerName').mockReturnValue([]);
  const exportRules = async (text: string, name?: string) => {
    vi.spyOn(generation, 'generateMonitoringFiles').mockReturnValue(new Map([['rules.yml', text]]));
    return resultOfChange(await cluster.run(monitoringExportChange(cluster.context, directory, { name })));
  };
  return {
    directory,
    exportRules,
    rules: join(directory, 'rules.yml'),
    key: join(directory, monitoringFileNames.key),
  };
}

const read = (path: string) => readFileSync(path, 'utf8');

it('a directory with foreign files is left untouched', async () => {
  const { directory, exportRules, rules } = await setUp();
  writeFileSync(rules, 'mine');
  await expect(exportRules('first')).rejects.toThrow('is not empty');
  expect(readdirSync(directory)).toEqual(['rules.yml']);
});

it('a later export replaces only unedited files and keeps the certificate', async () => {
  const { exportRules, rules, key } = await setUp();
  const first = await exportRules('first');
  expect(statSync(key).mode & 0o777).toBe(0o600);
  expect(await exportRules('second')).toEqual(first);
  expect(read(rules)).toBe('second');
  writeFileSync(rules, 'mine');
  await exportRules('third');
  expect([read(rules), read(`${rules}.new`)]).toEqual(['mine', 'third']);
});

it('foreign credentials are moved aside, and the new key is never world-readable', async () => {
  const { directory, exportRules, key } = await setUp();
  await exportRules('first');
  writeFileSync(key, 'my key');
  chmodSync(key, 0o644);
  expect((await exportRules('first')).movedAside.map(read)).toEqual(['my key']);
  expect(statSync(key).mode & 0o777).toBe(0o640);
  writeFileSync(join(directory, monitoringFileNames.certificate), 'my certificate');
  const { movedAside, certificate } = await exportRules('first');
  expect(movedAside.map(read)).toContain('my certificate');
  expect((await exportRules('first', 'another')).certificate).not.toBe(certificate);
});
