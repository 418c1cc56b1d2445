/** Tests that preparing the agent's directories never restricts permissions on an unrelated directory. */
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { agentPaths, loadConfig } from '../config.js';
import { AgentStore } from './store.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'store-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const stateDir = () => join(dir, 'state');
const runDir = () => join(dir, 'run');
const modeOf = (path: string) => (statSync(path).mode & 0o7777).toString(8);

function prepare(): Promise<void> {
  const config = loadConfig({
    file: undefined,
    environment: { ETCD_AGENT_CONFIG: '/dev/null' },
    flags: { stateDir: stateDir(), runDir: runDir() },
  });
  return new AgentStore(linuxFiles, agentPaths(config)).prepare();
}

describe('the state directory', () => {
  it("gets mode 0700 if it is new or empty, and is accepted if it has the agent's files", async () => {
    await prepare();
    expect(modeOf(stateDir())).toBe('700');
    writeFileSync(join(stateDir(), 'join-token'), '');
    await prepare();
    rmSync(stateDir(), { recursive: true });
    mkdirSync(stateDir(), { mode: 0o755 });
    await prepare();
    expect(modeOf(stateDir())).toBe('700');
  });

  it('is accepted after a power failure during the first write', async () => {
    await prepare();
    writeFileSync(join(stateDir(), '.join-token.12.0123456789ab.etcd-agent-tmp'), '');
    await expect(prepare()).resolves.toBeUndefined();
  });

  it.each(['hello.c', '.bashrc', 'keys.txt'])(
    'is rejected and keeps its mode if it contains the unrelated file %s',
    async (name) => {
      mkdirSync(stateDir());
      chmodSync(stateDir(), 0o1777);
      mkdirSync(join(stateDir(), 'keys'));
      writeFileSync(join(stateDir(), name), '');
      await expect(prepare()).rejects.toMatchObject({
        message: expect.stringContaining(`${stateDir()} (stateDir)`),
        next: expect.stringContaining('--state-dir'),
      });
      expect(modeOf(stateDir())).toBe('1777');
      expect(readdirSync(stateDir()).sort()).toEqual(['keys', name].sort());
    },
  );
});

describe('the run directory', () => {
  it('keeps its mode if it exists, and is otherwise created with mode 0755', async () => {
    mkdirSync(runDir());
    chmodSync(runDir(), 0o1777);
    await prepare();
    expect(modeOf(runDir())).toBe('1777');
    rmSync(runDir(), { recursive: true });
    await prepare();
    expect(modeOf(runDir())).toBe('755');
  });
});
