/** Operator actions and queries that use the real `coordinator` against the lab's hosts. */
import { copyFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { must, until } from './commands.js';
import type { Host } from './host.js';
import type { Lab } from './lab.js';
import { checkout, labNamespace, runDir } from './paths.js';

export interface Finding {
  readonly node: string;
  readonly check: string;
  readonly result: string;
  readonly message: string;
  readonly next?: string;
}

/** Values by setting name, as written in the topology. */
type Settings = Readonly<Record<string, string>>;

/**
 * Runs `init` with the topology from `coordinator template`, extended with any other lab hosts. Uses ECDSA keys, which
 * are fast to generate, and the given `healing:` settings.
 */
export async function initialise(lab: Lab, healing: Settings = {}): Promise<void> {
  await initialiseFrom(
    lab,
    withSettings(await template(lab), { key: '{ algo: ecdsa, size: 256 }', ...healing }),
  );
}

/** The runbook's three cfssl files, unmodified. */
const runbookFiles = ['etcd-root-ca-csr.json', 'etcd-csr.json', 'etcd-gencert.json'];

/** Runs `init` with the runbook's hosts, timings and cfssl files, and therefore with 4096-bit RSA keys. */
export async function initialiseAsRunbook(lab: Lab, healing: Settings = {}): Promise<void> {
  const topology = await template(lab);
  expect(topology).toMatch(/^ *heartbeatInterval: 500ms /m);
  expect(topology).toMatch(/^ *electionTimeout: 2\.5s /m);
  for (const name of runbookFiles) {
    copyFileSync(join(checkout, 'packages', 'pki', 'src', 'testdata', name), join(runDir, name));
  }
  const [before, pki] = topology.split(/^(?=pki:)/m) as [string, string];
  // As the template instructs, the files replace the values above them.
  const files = pki
    .replace(/^ {2}(key|names|expiry):.*\n/gm, '')
    .replace(/^ {2}# (caCsr|csr|config):/gm, '  $1:');
  for (const name of runbookFiles) expect(files).toMatch(new RegExp(`^  \\w+: ${name}$`, 'm'));
  await initialiseFrom(lab, withSettings(before, healing) + files);
}

async function template(lab: Lab): Promise<string> {
  const { stdout } = await lab.coordinator(['template']);
  let last = '';
  let topology = stdout.replaceAll('# dns:', 'dns:');
  // Without a restore tool, the archive never gets a snapshot, which makes `status` degraded after ten minutes.
  if (!lab.hosts.every((host) => existsSync(host.path('/usr/bin/etcdctl'))))
    topology = topology.replace('continuous: true', 'continuous: false');
  for (const { name, address } of lab.hosts) {
    const entry = new RegExp(`^  - name: ${name}\\b.*\\n    address: ${address}\\b.*\\n    dns: .*\\n`, 'm');
    const added = `${last}  - name: ${name} #\n    address: ${address}\n    dns: [${name}.example.org]\n`;
    if (!entry.test(topology)) topology = topology.replace(last, added);
    last = entry.exec(topology)?.[0] ?? '';
    expect(last, `the entry of ${name}`).not.toBe('');
  }
  return topology;
}

function withSettings(topology: string, settings: Settings): string {
  let text = topology;
  for (const [key, value] of Object.entries(settings)) {
    const line = new RegExp(`^( *${key}:).*$`, 'm');
    expect(text).toMatch(line);
    text = text.replace(line, `$1 ${value}`);
  }
  return text;
}

async function initialiseFrom(lab: Lab, topology: string): Promise<void> {
  const file = join(runDir, 'cluster.yaml');
  writeFileSync(file, topology);
  expect(await lab.coordinator(['init', '-f', file])).toMatchObject({ code: 0 });
}

/** Waits for the agent's port, which is not yet open when the service has just started. */
export async function waitForAgentPort(host: Host): Promise<void> {
  await until(`the agent on ${host.name} listens`, 60_000, async () => {
    const { code, stderr } = await host.run('bash', '-c', 'exec 3<>/dev/tcp/127.0.0.1/2400');
    return code === 0 ? { value: true } : { notYet: stderr };
  });
}

/** Returns the used token. */
export async function enrol(
  lab: Lab,
  host: Host,
  { replace = false }: { readonly replace?: boolean } = {},
): Promise<string> {
  const token = await lab.coordinator(['token', host.name, ...(replace ? ['--replace'] : [])]);
  expect(token).toMatchObject({ code: 0 });
  const installed = await host.runWith({ input: token.stdout }, 'etcd-agent', 'enrol', '--token-file', '-');
  expect(installed).toMatchObject({ code: 0 });
  return token.stdout.trim();
}

export async function check(lab: Lab): Promise<{ code: number | null; findings: Finding[] }> {
  const { code, stdout, stderr } = await lab.coordinator(['check', '-o', 'json']);
  if (stdout === '') throw new Error(`coordinator check printed nothing: ${stderr}`);
  const { findings } = JSON.parse(stdout) as { findings: Finding[] };
  // An unreachable node has no other findings.
  expect(findings.filter((finding) => finding.check === 'agent' && finding.result !== 'ok')).toEqual([]);
  return { code, findings };
}

/** Returns a function that runs etcdctl with the settings of `coordinator env`, and returns its output. */
export async function openEtcdctl(
  lab: Lab,
): Promise<(args: readonly string[], input?: string) => Promise<string>> {
  const { stdout } = await lab.coordinator(['env', '-o', 'json']);
  const { variables } = JSON.parse(stdout) as { variables: Record<string, string> };
  const env = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  const program = [join(checkout, '.cache', 'etcd', '3.4.23', 'etcdctl'), '--command-timeout=30s'];
  return (args, input = '') =>
    must('ip', ['netns', 'exec', labNamespace, 'env', ...env, ...program, ...args], { input });
}

export function unitOf(findings: readonly Finding[], node: string): Finding | undefined {
  return findings.find((finding) => finding.node === node && finding.check === 'unit');
}

interface Status {
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly role: string;
    readonly health: string;
  }[];
  readonly agents: readonly { readonly name: string; readonly connected: boolean }[];
}

async function status(lab: Lab): Promise<Status & { readonly code: number | null }> {
  const { code, stdout, stderr } = await lab.coordinator(['status', '-o', 'json']);
  if (stdout === '') throw new Error(`coordinator status printed nothing: ${stderr}`);
  return { code, ...(JSON.parse(stdout) as Status) };
}

async function health(lab: Lab): Promise<Record<string, string>> {
  const { members } = await status(lab);
  return Object.fromEntries(members.map(({ name, health }) => [name, health]));
}

export async function healthy(lab: Lab): Promise<void> {
  await until('every member is healthy', 60_000, async () => {
    const seen = await health(lab);
    const all = lab.hosts.every(({ name }) => seen[name] === 'healthy');
    return all ? { value: seen } : { notYet: JSON.stringify(seen) };
  });
}

/** Returns whether the coordinator can reach each agent, by node name. */
export async function connected(lab: Lab): Promise<Record<string, boolean>> {
  return Object.fromEntries((await status(lab)).agents.map(({ name, connected }) => [name, connected]));
}

export async function probeAgent(lab: Lab, name: string) {
  const agent = (await status(lab)).agents.find((each) => each.name === name);
  return agent?.connected === true ? { value: agent } : { notYet: JSON.stringify(agent) };
}

/**
 * Waits until `coordinator status` reports no problem, with exactly one healthy voter per node. Returns the member IDs
 * by node name.
 */
export async function waitForHealthyCluster(lab: Lab): Promise<Record<string, string>> {
  return until('coordinator status reports no problem', 60_000, async () => {
    const { code, members } = await status(lab);
    const names = members.map(({ name }) => name).sort();
    const all =
      code === 0 &&
      isDeepStrictEqual(
        names,
        lab.hosts.map(({ name }) => name),
      ) &&
      members.every(({ role }) => role !== 'learner');
    const ids = Object.fromEntries(members.map(({ name, id }) => [name, id]));
    return all ? { value: ids } : { notYet: `${code} ${JSON.stringify(members)}` };
  });
}

export interface HealStatus {
  readonly node: string;
  readonly repair: { readonly stage: string } | null;
  readonly history: readonly { readonly rule: string; readonly oldMemberId: string }[];
  readonly waiting: readonly { readonly rule: string; readonly reason: string }[];
  readonly view: {
    readonly remembered: readonly { readonly memberId: string; readonly index: string }[];
  };
}

export async function healStatus(lab: Lab): Promise<readonly HealStatus[]> {
  const { stdout } = await lab.coordinator(['heal', 'status', '-o', 'json']);
  return (JSON.parse(stdout) as { nodes: HealStatus[] }).nodes;
}

export interface HealEvent {
  readonly node: string;
  readonly at: string;
  readonly kind: string;
  readonly rule: string;
  readonly message: string;
  readonly evidence?: Readonly<Record<string, unknown>>;
}

/** Returns the agents' events since `sinceMs`. The hosts share this machine's clock. */
export async function eventsSince(lab: Lab, sinceMs: number): Promise<readonly HealEvent[]> {
  const { stdout } = await lab.coordinator(['events', '--since', '1h', '-o', 'json']);
  const { events } = JSON.parse(stdout) as { events: HealEvent[] };
  return events.filter(({ at }) => Date.parse(at) >= sinceMs);
}
