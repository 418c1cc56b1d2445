/** Sets the source of etcd in the topology, and installs etcd on hosts. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { CommandOutput } from './commands.js';
import type { Lab } from './lab.js';
import { runDir } from './paths.js';

/** Sets `etcd.install` in the topology to this YAML value, and applies it. */
export async function setEtcdSource(lab: Lab, install: string): Promise<void> {
  const topology = join(runDir, 'cluster.yaml');
  const text = readFileSync(topology, 'utf8').replace(/^ {2}install:.*\n/m, '');
  writeFileSync(topology, text.replace(/^etcd:\n/m, `etcd:\n  install: ${install}\n`));
  expect(await lab.coordinator(['apply', '-f', topology, '--no-converge'])).toMatchObject({ code: 0 });
}

interface Row {
  readonly node: string;
  readonly result: string;
  readonly message: string;
}

/** Runs `coordinator etcd install` on these hosts. */
export async function installEtcd(
  lab: Lab,
  ...names: string[]
): Promise<CommandOutput & { readonly rows: readonly Row[] }> {
  const output = await lab.coordinator(['etcd', 'install', '-o', 'json', ...names]);
  const { nodes } = JSON.parse(output.stdout || '{"nodes":[]}') as { nodes: Row[] };
  return { ...output, rows: nodes };
}
