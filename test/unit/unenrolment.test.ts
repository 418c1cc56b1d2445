/** A file that stayed in the agent's state directory would tie the next cluster to the destroyed one. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { loadAgentCore } from '@etcd-agent/agent';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { agentFiles } from '../worlds/state-files/table.js';

test('an un-enrolment moves every state file that does not belong to the host', async () => {
  const { agentPaths, configSchema, beginUnenrolment, finishUnenrolment } = await loadAgentCore();
  const stateDir = mkdtempSync(join(tmpdir(), 'unenrol-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  for (const name of Object.values(agentFiles).flat()) {
    mkdirSync(dirname(join(stateDir, name)), { recursive: true });
    writeFileSync(join(stateDir, name), '');
  }
  const host = { files: linuxFiles, paths: agentPaths(configSchema.parse({ stateDir, runDir: stateDir })) };
  await beginUnenrolment(host, 'destroyed-1');
  await finishUnenrolment(host);
  expect(readdirSync(stateDir)).toEqual([
    'destroyed-1',
    'package-install.json',
    'process.json',
    'reserve',
    'snapshots',
  ]);
});
