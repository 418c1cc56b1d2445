/** Runs a full enrolment and bootstrap, then searches for leaked private keys and token secrets. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { decodeJoinToken, linkPaths, subprotocols } from '@etcd-agent/protocol';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  coordinatorTlsIdentity,
  describeOutcome,
  dialRaw,
  freePorts,
  type ProgramOutcome,
  startMitmRelay,
  type TestCluster,
  testCluster,
} from '../support/index.js';

let cluster: TestCluster;
const outcomes: ProgramOutcome[] = [];
const secrets: string[] = [];

beforeAll(async () => {
  cluster = await testCluster({ nodes: 2 });
  outcomes.push(await cluster.must(['init', '-f', cluster.topologyFile]));
  for (const node of cluster.nodes) {
    const token = await cluster.must(['token', node.name]);
    const reading = decodeJoinToken(token.stdout);
    if (reading.kind !== 'ok') throw new Error(reading.why);
    secrets.push(reading.token.secret, token.stdout.trim());
    outcomes.push({ ...token, stdout: '' });
    outcomes.push(await node.agentCommand(['enrol', '--token-file', '-'], { stdin: token.stdout }));
  }
  await cluster.startAgents();
  const debug = { env: { COORDINATOR_DEBUG: '1' } };
  for (const args of [
    ['bootstrap', '--yes'],
    ['status'],
    ['status', '-o', 'json'],
    ['env'],
    ['health', '-o', 'yaml'],
  ]) {
    const outcome = await cluster.coordinator(args, debug);
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    outcomes.push(outcome);
  }
  for (const node of cluster.nodes) outcomes.push(await node.agentCommand(['status', '-o', 'json']));
});

function filesUnder(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const path = join(dir, entry.name);
    return entry.isDirectory() ? filesUnder(path) : [path];
  });
}

/**
 * Reads the file as Latin-1. Returns undefined if it exceeds `bytesMax` or has disappeared, because agents rename files
 * concurrently.
 */
function textOf(file: string, bytesMax: number): string | undefined {
  const size = statSync(file, { throwIfNoEntry: false })?.size ?? Number.POSITIVE_INFINITY;
  if (size > bytesMax) return undefined;
  try {
    return readFileSync(file, 'latin1');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

describe('after an enrolment and a bootstrap', () => {
  it('no log, command output or audit entry contains a private key or a token secret', () => {
    const texts = new Map([
      ...outcomes.map(({ stdout, stderr }, index) => [`output ${index}`, `${stdout}\n${stderr}`] as const),
      ...cluster.nodes.flatMap((node) => [
        [`agent log on ${node.name}`, node.agentLog()] as const,
        [`etcd log on ${node.name}`, node.read('agent', 'etcd.log') ?? ''] as const,
      ]),
      ['audit.jsonl', readFileSync(join(cluster.stateDir, 'audit.jsonl'), 'utf8')],
    ]);
    expect(cluster.nodes[0]!.agentLog().length).toBeGreaterThan(500);
    for (const [where, text] of texts) {
      expect(text, where).not.toMatch(/PRIVATE KEY/);
      for (const secret of secrets)
        expect(text.includes(secret), `${where} contains a token secret`).toBe(false);
    }
  });

  it('a support bundle has the logs of all nodes, and no key or token', async () => {
    const file = join(cluster.dir, 'report.tar.gz');
    const created = await cluster.must(['support-bundle', file]);
    expect((statSync(file).mode & 0o777).toString(8)).toBe('600');
    const text = execFileSync('tar', ['xzOf', file], { encoding: 'utf8', maxBuffer: 64 * 1024 ** 2 });
    for (const { name } of cluster.nodes)
      expect(created.stdout).toMatch(new RegExp(`^${name}/etcd.log `, 'm'));
    expect(text).toContain('ready to serve client requests');
    expect(text).not.toMatch(/PRIVATE KEY/);
    for (const secret of secrets) expect(text.includes(secret)).toBe(false);
    const rerun = await cluster.coordinator(['support-bundle', file]);
    expect(rerun.code, describeOutcome(rerun)).toBe(6);
    rmSync(file);
  });

  it('no file contains a used token', () => {
    for (const file of filesUnder(cluster.dir)) {
      const text = textOf(file, 4_000_000);
      for (const secret of secrets) expect(text?.includes(secret) ?? false, file).toBe(false);
    }
  });

  it('every private key is on only one host and is readable only by its owner', () => {
    const holders = filesUnder(cluster.dir).filter((file) =>
      textOf(file, 1_000_000)?.includes('PRIVATE KEY'),
    );
    expect(holders.length).toBeGreaterThan(10);
    const owners = new Map<string, Set<string>>();
    for (const file of holders) {
      expect((statSync(file).mode & 0o077).toString(8), file).toBe('0');
      const host = relative(cluster.dir, file).split('/')[0]!;
      const text = readFileSync(file, 'utf8').replaceAll('\\n', '\n');
      for (const [key] of text.matchAll(/-----BEGIN (?:\w+ )?PRIVATE KEY-----[^-]+-----END/g))
        owners.set(key, (owners.get(key) ?? new Set()).add(host));
    }
    for (const hosts of owners.values()) expect([...hosts]).toHaveLength(1);
    expect(new Set([...owners.values()].flatMap((hosts) => [...hosts]))).toEqual(
      new Set(['coordinator', 'etcd0', 'etcd1']),
    );
  });

  it('the state directory has mode 0700 on every directory and 0600 on every file', () => {
    for (const file of filesUnder(cluster.stateDir)) {
      expect((statSync(file).mode & 0o777).toString(8), file).toBe('600');
      expect((statSync(join(file, '..')).mode & 0o777).toString(8), join(file, '..')).toBe('700');
    }
  });
});

describe('traffic on the agent link', () => {
  // A relay with the coordinator's key records everything that an agent sends when asked for CSRs. The test client does
  // not verify its peer; the real coordinator would refuse this relay.
  it('contains CSRs but no private key', async () => {
    const other = await testCluster({ nodes: 1 });
    const only = other.nodes[0]!;
    await other.prepare();
    const check = await other.coordinator(['check']);
    expect(check.code, describeOutcome(check)).toBe(0);
    const [port] = (await freePorts(1)) as [number];
    const to = { port: only.ports.agent, path: linkPaths.link, subprotocol: subprotocols.link };
    const middle = await startMitmRelay(port, to, coordinatorTlsIdentity(other));
    const link = await dialRaw(port, linkPaths.link, subprotocols.link, coordinatorTlsIdentity(other));
    const response = await new Promise<string>((resolve) => {
      link.onFrame(resolve);
      const params = { key: { algo: 'ecdsa', size: 256 } };
      link.send(JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'pki.request', params }));
    });
    link.close(1000, '');
    await middle.close();
    expect(JSON.parse(response)).toEqual({
      jsonrpc: '2.0',
      id: 1,
      result: {
        etcd: expect.stringMatching(/^-----BEGIN CERTIFICATE REQUEST-----/),
        peer: expect.stringMatching(/^-----BEGIN CERTIFICATE REQUEST-----/),
        client: expect.stringMatching(/^-----BEGIN CERTIFICATE REQUEST-----/),
      },
    });
    expect(middle.frames.join('\n')).not.toMatch(/PRIVATE KEY/);
  });
});
