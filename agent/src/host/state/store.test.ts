/** Tests that preparing the agent's directories never restricts permissions on an unrelated directory. */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FakeNode, restoreHold } from '../../member/testing/fake-node.js';
import { agentPaths, loadConfig } from '../config.js';
import { bootPermitFile } from './boot-permit.js';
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

describe('the boot permit', () => {
  async function permittedNode() {
    const node = new FakeNode();
    await node.host.store.saveSpec(node.spec);
    const permit = bootPermitFile(node.paths);
    writeFileSync(permit, '');
    return { node, permit, store: node.host.store, spec: node.spec };
  }

  it.each([
    ['starts a restore', { hold: restoreHold }, {}],
    ['removes this node', { unwanted: ['etcd2'] }, {}],
    ['replaces the cluster', {}, { clusterId: 'd000000000000000' }],
  ])('is revoked before a spec that %s is stored', async (_, change, cluster) => {
    const { node, permit, store, spec } = await permittedNode();
    const next = { ...spec, ...change, cluster: { ...spec.cluster, ...cluster } };
    node.failOn(permit);
    await expect(store.saveSpec(next)).rejects.toThrow('injected');
    expect(await store.spec()).toEqual(spec);
    node.beforeChange = () => {};
    await store.saveSpec(next);
    expect(existsSync(permit)).toBe(false);
  });

  it('survives the removal of another node', async () => {
    const { permit, store, spec } = await permittedNode();
    await store.saveSpec({ ...spec, unwanted: ['etcd1'] });
    expect(existsSync(permit)).toBe(true);
  });

  it('is deleted with the state of a member that the agent no longer manages', async () => {
    const { node, store, spec } = await permittedNode();
    const { bootstrapId } = spec.cluster;
    await store.saveTrial({ bootstrapId, good: spec.etcd, stage: 'pending' });
    await store.saveDataDirRecord({ bootstrapId, path: node.dataDir, dev: 1, ino: 2, stage: 'begun' });
    await store.forgetMember();
    expect(readdirSync(node.root)).toEqual([]);
  });
});
