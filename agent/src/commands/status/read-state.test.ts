import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { agentPaths, loadConfig } from '../../host/config.js';
import { readState } from './read-state.js';

test('an unreadable certificate is reported as an error', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'agent-status-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'agent.yaml');
  writeFileSync(
    file,
    ['stateDir', 'runDir', 'etcdConfigDir'].map((key) => `${key}: ${directory}/${key}\n`).join(''),
  );
  const config = loadConfig({ file, environment: {}, flags: {} });
  expect((await readState(config)).errors).toEqual([]);
  const path = join(agentPaths(config).certificatesDir, 'peer.pem');
  mkdirSync(path, { recursive: true });
  expect((await readState(config)).errors).toMatchObject([{ path }]);
});
