/**
 * Coordinator state that is moved to another host, stale or restored from an old export, and read-only bootstrap runs.
 */
import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  expectBootstrapped,
  expectExit,
  fingerprintDirectory,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';

let cluster: TestCluster;
let passphraseFile: string;
let early: string;

beforeAll(async () => {
  cluster = await testCluster({ nodes: 2 });
  passphraseFile = join(cluster.dir, 'passphrase');
  early = join(cluster.dir, 'early.sealed');
  writeFileSync(passphraseFile, 'correct horse battery staple\n');
  await cluster.prepare();
});

test('a dry run prints the plan and changes nothing on any host', async () => {
  const dirs = [cluster.stateDir, ...cluster.nodes.map(({ dir }) => dir)];
  // An idle agent keeps rewriting its activity file in the runtime directory.
  const fingerprints = () => dirs.map((dir) => fingerprintDirectory(dir, /agent\.log$|(^|\/)run(\/|$)/));
  // An agent writes its startup event shortly after it starts listening.
  for (const node of cluster.nodes)
    await waitFor(`the first event of ${node.name}`, () =>
      node.read('agent', 'events.jsonl')?.endsWith('\n'),
    );
  const before = fingerprints();
  const outcome = await cluster.coordinator(['bootstrap', '--dry-run', '-o', 'json']);
  expectExit(outcome, 0, 'nothing was changed');
  const { steps } = JSON.parse(outcome.stdout) as { steps: { kind: string }[] };
  expect(steps.map(({ kind }) => kind)).toEqual([
    ...['enrol', 'preflight', 'certify', 'record', 'configure', 'start', 'verify'],
  ]);
  expect(fingerprints()).toEqual(before);
});

test('without --yes or a terminal, bootstrap exits with code 2 and prints the command to run', async () => {
  expectExit(await cluster.coordinator(['bootstrap']), 2, 'no terminal', 'bootstrap --yes');
  expect(cluster.record()).toBeUndefined();
});

test('importing a state that was exported before enrolment reports the nodes as not enrolled', async () => {
  await cluster.must(['state', 'export', early, '--passphrase-file', passphraseFile]);
  // This bootstrap uses up the join tokens in the early export.
  await expectBootstrapped(cluster, await cluster.bootstrap());
  const restored = join(cluster.dir, 'restored');
  const outcome = await cluster.coordinator(['state', 'import', early, '--passphrase-file', passphraseFile], {
    stateDir: restored,
  });
  // The export predates enrolment, so it has none of the nodes' certificates.
  expectExit(outcome, 5, 'etcd0 has a join token but is not enrolled yet', 'import a newer export');
  rmSync(restored, { recursive: true });
});

test('a state imported on another host manages the same cluster without changing it', async () => {
  const file = join(cluster.dir, 'state.sealed');
  const elsewhere = join(cluster.dir, 'elsewhere');
  await cluster.must(['snapshot', 'save', join(cluster.dir, 'saved.db')]);
  await cluster.must(['state', 'export', file, '--passphrase-file', passphraseFile]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const pids = cluster.etcdPids();
  await cluster.must(['state', 'import', file, '--passphrase-file', passphraseFile], { stateDir: elsewhere });
  expect(cluster.record(elsewhere)).toEqual(cluster.record());
  const listed = await cluster.must(['snapshot', 'list'], { stateDir: elsewhere });
  expect(listed.stdout).toContain('saved.db');
  expectExit(await cluster.coordinator(['status'], { stateDir: elsewhere }), 0);
  expectExit(await cluster.coordinator(['bootstrap', '--yes'], { stateDir: elsewhere }), 0);
  expect(cluster.etcdPids()).toEqual(pids);
  rmSync(elsewhere, { recursive: true });
});

test('state import with a wrong passphrase exits with code 7 and creates no state', async () => {
  const file = join(cluster.dir, 'state.sealed');
  const wrong = join(cluster.dir, 'wrong');
  writeFileSync(wrong, 'incorrect horse battery staple\n');
  const nowhere = join(cluster.dir, 'nowhere');
  const outcome = await cluster.coordinator(['state', 'import', file, '--passphrase-file', wrong], {
    stateDir: nowhere,
  });
  expectExit(outcome, 7, 'passphrase is wrong');
  expect(fingerprintDirectory(nowhere)).toEqual([]);
});

test('a state directory with an outdated configuration version is refused, but state import fetches the current version from the agents', async () => {
  const stale = join(cluster.dir, 'stale');
  const old = join(cluster.dir, 'old.sealed');
  const learnt = join(cluster.dir, 'learnt');
  cpSync(cluster.stateDir, stale, { recursive: true });
  await cluster.must(['state', 'export', old, '--passphrase-file', passphraseFile]);
  const pids = cluster.etcdPids();

  // Simulates a later spec change, which sends a higher generation to every node.
  const { generation } = cluster.record()!;
  const file = join(cluster.stateDir, 'bootstrap.json');
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, text.replace(`"generation": ${generation},`, `"generation": ${generation + 4},`));
  await expectBootstrapped(cluster, await cluster.bootstrap());

  const refused = await cluster.coordinator(['bootstrap', '--yes'], { stateDir: stale });
  expectExit(
    refused,
    6,
    `generation ${generation + 4}, but this state directory is at generation ${generation}`,
    'refresh',
  );
  await cluster.must(['state', 'refresh'], { stateDir: stale });
  expect(cluster.record(stale)!.generation).toBe(generation + 4);

  const imported = await cluster.coordinator(['state', 'import', old, '--passphrase-file', passphraseFile], {
    stateDir: learnt,
  });
  expectExit(imported, 0);
  expect(imported.stdout).toContain(`generation ${generation + 4}, refreshed from the agents`);
  expectExit(await cluster.coordinator(['bootstrap', '--yes'], { stateDir: learnt }), 0);
  expect(cluster.etcdPids()).toEqual(pids);
});

test('after a node is re-enrolled, bootstrap records its new certificate as a new configuration version and restarts no etcd', async () => {
  const pids = cluster.etcdPids();
  const learnt = join(cluster.dir, 'learnt');
  const before = cluster.record(learnt)!.generation;
  const { stdout } = await cluster.must(['token', 'etcd1'], { stateDir: learnt });
  await cluster.node('etcd1').agentCommand(['enrol', '--token-file', '-'], { stdin: stdout });
  expectExit(await cluster.coordinator(['bootstrap', '--yes'], { stateDir: learnt }), 0);
  expect(cluster.record(learnt)!.generation).toBe(before + 1);
  expect(cluster.etcdPids()).toEqual(pids);
  // The older state does not have the new certificate, so it rejects the agent.
  expectExit(await cluster.bootstrap(), 7, 'etcd1', 'most recent enrolment');
});
