/**
 * The CLI without any agents: exit codes, one document on stdout, error format, no prompts without a terminal, state
 * file permissions and corrupt CA files.
 */
import { chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority } from '@etcd-agent/pki';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import {
  describeOutcome,
  type ProgramOutcome,
  programPaths,
  runProgram,
  skewedClockEnv,
  skipWithoutFaketime,
  type TestCluster,
  testCluster,
} from '../support/index.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await testCluster({ nodes: 3 });
  await cluster.must(['init', '-f', cluster.topologyFile]);
});

const coordinator = (args: readonly string[], env: Record<string, string> = {}) =>
  runProgram(programPaths.coordinator, args, { env });

/** Checks the standard failure format: empty stdout, an error on stderr, and no stack trace. */
function expectFailure(outcome: ProgramOutcome, code: number, ...lines: readonly RegExp[]): void {
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  expect(outcome.stdout).toBe('');
  expect(outcome.stderr).toMatch(/^error: /m);
  expect(outcome.stderr).not.toMatch(/^\s+at .+:\d+:\d+/m);
  expect(outcome.stderr).not.toContain('COORDINATOR_DEBUG');
  for (const line of lines) expect(outcome.stderr).toMatch(line);
}

describe('the command line', () => {
  it('without a command shows the help and exits 2', async () => {
    const outcome = await coordinator([]);
    expect(outcome.code).toBe(2);
    expect(outcome.stdout).toBe('');
    expect(outcome.stderr).toMatch(/^Usage: coordinator /);
  });

  it.each([
    [['frobnicate'], /^error: unknown command 'frobnicate'$/m],
    [['bootstrap', '--frob'], /^error: unknown option '--frob'$/m],
    [['member', 'frob'], /^error: unknown command 'frob'$/m],
    [['token'], /^error: missing required argument 'node'$/m],
    [['init'], /^error: required option '-f, --file <file>' not specified$/m],
    [['-o', 'xml', 'status'], /'xml' is invalid\. Allowed choices are table, json, yaml\.$/m],
    [['token', 'etcd0', '--ttl', '3y'], /'3y' is invalid\. Expected a duration such as 90s, 30m or 24h\.$/m],
    [['bootstrap', '--timeout', '0s'], /'0s' is invalid/m],
    [['heal', 'pause', '--for', '1h'], /^error: required option '--reason <text>' not specified$/m],
    [['events', '--since', 'yesterday'], /'yesterday' is invalid/m],
    [['apply'], /^error: required option '-f, --file <file>' not specified$/m],
    [['member', 'remove'], /^error: missing required argument 'node'$/m],
  ] as const)('%j exits 2 with the reason and a pointer to --help', async (args, line) => {
    const outcome = await coordinator(args);
    expectFailure(outcome, 2, line, /--help for usage/);
  });

  it('--help and --version print to stdout and exit 0', async () => {
    for (const args of [['--help'], ['bootstrap', '--help'], ['--version']]) {
      const outcome = await coordinator(args);
      expect([outcome.code, outcome.stderr]).toEqual([0, '']);
      expect(outcome.stdout).not.toBe('');
    }
  });

  it('prints the same help from the launcher script as from dist/main.js', async () => {
    const mainProgram = join(programPaths.coordinator, '../../dist/main.js');
    for (const args of [['--help'], ['help', 'restore'], ['quota', 'set', '-h'], ['nothing', '--help']]) {
      const [quick, slow] = await Promise.all([
        coordinator(args),
        runProgram(process.execPath, [mainProgram, ...args]),
      ]);
      expect({ ...quick, tookMs: 0 }).toEqual({ ...slow, tookMs: 0 });
    }
  });

  it('treats --help after -- as an argument and runs the command', async () => {
    const outcome = await coordinator(['--state', join(cluster.dir, 'none'), 'data', 'get', '--', '--help']);
    expectFailure(outcome, 2, /there is no coordinator state in/);
  });

  it('lists the valid nodes if given an unknown node', async () => {
    const outcome = await cluster.coordinator(['token', 'etcd9']);
    expectFailure(
      outcome,
      2,
      /^error: there is no node etcd9 in this cluster; nothing was changed$/m,
      /^ {2}cause: the cluster's nodes are etcd0, etcd1, etcd2$/m,
      /^ {2}next: {2}coordinator --state \S+ token NODE$/m,
    );
  });

  it.each([
    'status',
    'check',
    'bootstrap',
    'health',
    'env',
    'token etcd0',
    'member list',
    'member remove etcd0',
    'member replace etcd0',
    'node accept-disk etcd0',
    'heal status',
    'heal resume',
    'events',
    'events --follow',
    'explain etcd0',
    'state export f',
  ])('%s without a state directory suggests apply and exits 2', async (command) => {
    const outcome = await coordinator(['--state', join(cluster.dir, 'nowhere'), ...command.split(' ')]);
    expectFailure(
      outcome,
      2,
      /^error: there is no coordinator state in \S+nowhere$/m,
      /^ {2}next: {2}to create a cluster: coordinator --state \S+ apply -f cluster\.yaml /m,
    );
    expect(existsSync(join(cluster.dir, 'nowhere'))).toBe(false);
  });

  it('reads the state directory from COORDINATOR_STATE, and --state overrides it', async () => {
    const env = { COORDINATOR_STATE: cluster.stateDir };
    expect((await coordinator(['env'], env)).code).toBe(0);
    // Without NO_PROXY, etcdctl would connect to the members through the proxy.
    const proxied = await coordinator(['env'], { ...env, HTTPS_PROXY: 'http://127.0.0.1:9' });
    expect(proxied.stdout).toMatch(/^export NO_PROXY="\$\{NO_PROXY:-\$no_proxy\}",127\.0\.0\.1/m);
    expect((await coordinator(['--state', '/nowhere', 'env'], env)).stderr).toContain(
      'there is no coordinator state in /nowhere',
    );
  });

  it('refuses to initialize a non-empty directory', async () => {
    const outcome = await coordinator(['--state', cluster.dir, 'init', '-f', cluster.topologyFile]);
    expectFailure(outcome, 6, /is not an empty directory$/m, /--state DIR/);
  });

  it('refuses to overwrite an existing state', async () => {
    const before = readFileSync(join(cluster.stateDir, 'ca', 'etcd-root-ca-key.pem'), 'utf8');
    const outcome = await cluster.coordinator(['init', '-f', cluster.topologyFile]);
    expectFailure(outcome, 6, /already contains cluster state$/m, /never overwritten/);
    expect(readFileSync(join(cluster.stateDir, 'ca', 'etcd-root-ca-key.pem'), 'utf8')).toBe(before);
  });

  it('does not prompt for a passphrase without a terminal, and suggests --passphrase-file', async () => {
    expectFailure(
      await cluster.coordinator(['state', 'export', join(cluster.dir, 'sealed')]),
      2,
      /^error: a passphrase is required.*no terminal/m,
      /--passphrase-file FILE/,
    );
    expect(existsSync(join(cluster.dir, 'sealed'))).toBe(false);
  });

  it('has no colour and no cursor control without a terminal', async () => {
    for (const args of [['--help'], ['status'], ['check']]) {
      const { stdout, stderr } = await cluster.coordinator(args);
      // biome-ignore lint/suspicious/noControlCharactersInRegex: the escape character is what is looked for
      expect(stdout + stderr).not.toMatch(/\u001b/);
    }
  });
});

describe('init with a bad topology', () => {
  it('reports every problem, exits 2 and creates nothing', async () => {
    const file = join(cluster.dir, 'bad.yaml');
    writeFileSync(
      file,
      'name: c\ncolour: red\nnodes:\n  - { name: a, address: 999.1.1.1 }\n  - { name: a, adress: 10.0.0.1 }\n',
    );
    const stateDir = join(cluster.dir, 'never');
    expectFailure(
      await coordinator(['--state', stateDir, 'init', '-f', file]),
      2,
      /bad\.yaml has 4 problems$/m,
      /^ {2}where: \S+bad\.yaml:2: colour is not a known key$/m,
      /^ {2}where: \S+bad\.yaml:4: nodes\[0\]\.address "999\.1\.1\.1" is not an IP address/m,
      /^ {2}where: \S+bad\.yaml:5: nodes\[1\]\.address is required$/m,
      /^ {2}where: \S+bad\.yaml:5: nodes\[1\]\.adress is not a known key$/m,
      /^ {2}next: {2}edit \S+bad\.yaml; coordinator template\b/m,
    );
    expect(existsSync(stateDir)).toBe(false);
  });

  it('only warns about an even number of voters', async () => {
    const even = await testCluster({ nodes: 2 });
    const outcome = await even.coordinator(['init', '-f', even.topologyFile]);
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    expect(outcome.stderr).toMatch(
      /^warning: \S+:2: nodes lists 2 hosts, which survive no more failures than 1 would: use an odd number$/m,
    );
  });
});

describe('apply with an edited topology', () => {
  const edited = (change: (text: string) => string) => {
    const file = join(cluster.dir, 'edited.yaml');
    writeFileSync(file, change(readFileSync(cluster.topologyFile, 'utf8')));
    return file;
  };
  const healing = (text: string, policy: string) => text.replace(/^healing: .*$/m, `healing: ${policy}`);
  const storedTopology = () => readFileSync(join(cluster.stateDir, 'cluster.yaml'), 'utf8');

  it('refuses a new cluster name with exit code 6, names both clusters and stores nothing', async () => {
    const before = storedTopology();
    const file = edited((text) => healing(text.replace('name: test', 'name: other'), '{ mode: watch }'));
    expectFailure(
      await cluster.coordinator(['apply', '-f', file, '--no-converge']),
      6,
      /describes cluster other, but 127.0.0.1 already belongs to cluster test; nothing was changed$/m,
      /only to stop test permanently.* destroy/,
    );
    expect(storedTopology()).toBe(before);
  });

  it('corrects an address that was wrong at init', async () => {
    const before = readFileSync(cluster.topologyFile, 'utf8');
    const file = edited((text) =>
      text.replace('name: etcd2, address: 127.0.0.1', 'name: etcd2, address: 127.0.0.9'),
    );
    const applied = await cluster.coordinator(['apply', '-f', file, '--no-converge']);
    expect(applied.code, describeOutcome(applied)).toBe(0);
    expect(applied.stdout).toBe('nodes[2].address: "127.0.0.1" -> "127.0.0.9"\n');
    expect(storedTopology()).toContain('127.0.0.9');
    expect((await cluster.coordinator(['apply', '-f', edited(() => before), '--no-converge'])).code).toBe(0);
  });

  it('only prints the change in a dry run, and otherwise stores it for the bootstrap', async () => {
    const before = storedTopology();
    const file = edited((text) => healing(text, '{ orphan: 20m }'));
    const dry = await cluster.coordinator(['apply', '-f', file, '--no-converge', '--dry-run']);
    expect([dry.code, dry.stdout], describeOutcome(dry)).toEqual([0, 'healing.orphan: "15m" -> "20m"\n']);
    expect(storedTopology()).toBe(before);
    const applied = await cluster.coordinator(['apply', '-f', file, '--no-converge']);
    expect(applied.code, describeOutcome(applied)).toBe(0);
    expect(storedTopology()).toContain('orphan: 20m');
  });
});

describe('output for scripts', () => {
  const commands = [
    'template',
    'template --schema',
    'topology',
    'token etcd0',
    'env',
    'status',
    'check',
  ] as const;

  it.each(commands)('%s -o json prints one document with apiVersion and kind', async (command) => {
    const { stdout } = await cluster.coordinator([...command.split(' '), '-o', 'json']);
    const document = JSON.parse(stdout) as Record<string, unknown>;
    expect(document.apiVersion).toBe('etcd-agent/v1');
    expect(document.kind).toMatch(/^[A-Z][A-Za-z]+$/);
    expect(stdout.endsWith('}\n')).toBe(true);
  });

  it.each(['env', 'status'])('%s -o yaml prints the same document as -o json', async (command) => {
    const args = command.split(' ');
    const json = await cluster.coordinator([...args, '-o', 'json']);
    const yaml = await cluster.coordinator([...args, '-o', 'yaml']);
    expect(parse(yaml.stdout)).toEqual(JSON.parse(json.stdout));
  });

  it('member removal and replacement fail with empty stdout before the bootstrap', async () => {
    for (const change of ['remove', 'replace'])
      expectFailure(
        await cluster.coordinator(['member', change, 'etcd0', '--yes']),
        1,
        /is not bootstrapped yet; nothing was changed$/m,
        /coordinator --state \S+ apply -f \S+$/m,
      );
    expectFailure(
      await cluster.coordinator(['token', 'etcd0', '--replace']),
      1,
      /is not bootstrapped yet; nothing was changed$/m,
    );
  });

  it('a failed command prints nothing to stdout', async () => {
    expectFailure(
      await cluster.coordinator(['health', '-o', 'json']),
      1,
      /is not bootstrapped yet$/m,
      /coordinator --state \S+ apply -f \S+$/m,
    );
  });
});

describe('the CA files in the state directory', () => {
  const file = (name: string) => join(cluster.stateDir, 'ca', name);
  const before = new Map<string, string>();
  const put = (name: string, text: string) => {
    if (!before.has(name)) before.set(name, readFileSync(file(name), 'utf8'));
    writeFileSync(file(name), text);
  };
  afterEach(() => {
    for (const [name, text] of before) {
      writeFileSync(file(name), text);
      chmodSync(file(name), 0o600);
    }
    before.clear();
  });
  const expectCa = (outcome: ProgramOutcome, what: RegExp, cause: RegExp) =>
    expectFailure(outcome, 7, what, cause, /^ {2}where: \S+\/ca\/agent-ca\.pem$/m, /^ {2}next: {2}\S/m);
  const token = () => cluster.coordinator(['token', 'etcd0']);

  it('a missing CA certificate is reported with exit code 7', async () => {
    put('agent-ca.pem', '');
    rmSync(file('agent-ca.pem'));
    expectCa(
      await token(),
      /the agent CA cannot be used: agent-ca\.pem is missing/,
      /cause: the state directory is incomplete/,
    );
  });

  it('a truncated CA certificate is reported with exit code 7', async () => {
    put('agent-ca.pem', readFileSync(file('agent-ca.pem'), 'utf8').slice(0, 200));
    expectCa(await token(), /the agent CA cannot be used: /, /cause: a file is damaged/);
  });

  it('a CA from another state directory is reported with exit code 7', async () => {
    const foreign = await createAuthority({
      subject: { CN: 'test agents', names: [] },
      key: { algo: 'ecdsa', size: 256 },
      expiry: '8760h',
      now: new Date(),
    });
    put('agent-ca.pem', foreign.certificate);
    expectCa(await token(), /the key does not match the certificate/, /cause: .*different state directories/);
    put('agent-ca-key.pem', foreign.key);
    // The CA certificate and key now match each other, but not the coordinator's certificate.
    expectFailure(
      await cluster.coordinator(['check']),
      7,
      /the coordinator's own certificate cannot be used: /,
      /^ {2}where: \S+\/link\/coordinator\.pem$/m,
      /^ {2}next: {2}restore /m,
    );
  });

  it('an expired CA is reported with exit code 7', async ({ skip }) => {
    skipWithoutFaketime(skip);
    const env = skewedClockEnv('+8000d');
    expectCa(
      await cluster.coordinator(['token', 'etcd0'], { env }),
      /the agent CA cannot be used: it expired at 20\d\d-/,
      /cause: .*this host's clock is wrong/,
    );
  });
});
