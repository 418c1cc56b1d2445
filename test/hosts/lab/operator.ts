/** Operator actions and queries that use the real `coordinator` against the lab's hosts. */

import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { outageReportRule } from '@etcd-agent/protocol';
import { expect } from 'vitest';
import { mustRun, pollUntil, pollUntilMatches, waitMsMax } from './commands.js';
import type { LabHost } from './host.js';
import type { Lab } from './lab.js';
import { checkoutDir, labNamespace, runDir } from './paths.js';
import { repairFile } from './repair.js';
import { waitForState } from './services.js';

export interface PreflightFinding {
  readonly node: string;
  readonly check: string;
  readonly result: string;
  readonly message: string;
  readonly next?: string;
}

export const slowThreshold = '60s';

/** Values by setting name, as written in the topology. */
type Settings = Readonly<Record<string, string>>;

/**
 * Returns the topology from `coordinator template`, extended with any other lab hosts. Uses ECDSA keys, which are fast to
 * generate, and the given `healing:` settings.
 */
export async function labTopology(lab: Lab, healing: Settings = {}): Promise<string> {
  return withSettings(await template(lab), { key: '{ algo: ecdsa, size: 256 }', ...healing });
}

/** Runs `init` with `labTopology`. */
export async function initCoordinator(lab: Lab, healing: Settings = {}): Promise<void> {
  await initialiseFrom(lab, await labTopology(lab, healing));
}

/** Runs `init` with a topology that has these nodes and settings, and ECDSA keys. */
export function initCoordinatorWith(lab: Lab, hosts: readonly LabHost[], settings: object): Promise<void> {
  const nodes = hosts.map(({ name, address }) => ({ name, address }));
  const pki = { key: { algo: 'ecdsa', size: 256 } };
  return initialiseFrom(
    lab,
    JSON.stringify({ name: 'etcd-cluster', nodes, pki, healing: { slowThreshold }, ...settings }),
  );
}

/** Starts and enrolls the agents. Returns the used tokens. */
export async function startAgents(lab: Lab, hosts = lab.hosts): Promise<string[]> {
  await Promise.all(hosts.map((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent')));
  const tokens: string[] = [];
  for (const host of hosts) tokens.push(await enrol(lab, host));
  return tokens;
}

/** Bootstraps a cluster on all hosts. See `labTopology` for the topology. */
export async function createCluster(lab: Lab, settings: Settings = {}): Promise<void> {
  await initCoordinator(lab, settings);
  await startAgents(lab);
  await lab.expect(0, 'bootstrap', '--yes');
}

/** The runbook's three cfssl files, unmodified. */
const runbookFiles = ['etcd-root-ca-csr.json', 'etcd-csr.json', 'etcd-gencert.json'];

/** Runs `init` with the runbook's hosts, timings and cfssl files, and therefore with 4096-bit RSA keys. */
export async function initCoordinatorAsRunbook(lab: Lab, healing: Settings = {}): Promise<void> {
  const topology = await template(lab);
  expect(topology).toMatch(/^ *heartbeatInterval: 500ms /m);
  expect(topology).toMatch(/^ *electionTimeout: 2\.5s /m);
  for (const name of runbookFiles) {
    copyFileSync(join(checkoutDir, 'packages', 'pki', 'src', 'testdata', name), join(runDir, name));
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
  // On a busy machine, a slow member would make `status` degraded.
  topology = topology.replace(/# slowThreshold: \w+/, `slowThreshold: ${slowThreshold}`);
  // Without a restore tool, the first snapshot fails, which makes `status` degraded.
  if (!lab.hosts.every((host) => existsSync(host.path('/usr/bin/etcdctl'))))
    topology = topology.replace(/^snapshots:\n( .*\n)+/m, '');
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

export async function initialiseFrom(lab: Lab, topology: string): Promise<void> {
  const file = join(runDir, 'cluster.yaml');
  writeFileSync(file, topology);
  expect(await lab.coordinator(['init', '-f', file])).toMatchObject({ code: 0 });
}

/** Waits for the agent's port, which is not yet open when the service has just started. */
export async function waitForAgentPort(host: LabHost): Promise<void> {
  await pollUntil(`the agent on ${host.name} listens`, 60_000, async () => {
    const { code, stderr } = await host.run('bash', '-c', 'exec 3<>/dev/tcp/127.0.0.1/2400');
    return code === 0 ? { value: true } : { notYet: stderr };
  });
}

/** Returns the used token. */
export async function enrol(
  lab: Lab,
  host: LabHost,
  { replace = false }: { readonly replace?: boolean } = {},
): Promise<string> {
  const token = await lab.coordinator(['token', host.name, ...(replace ? ['--replace'] : [])]);
  expect(token).toMatchObject({ code: 0 });
  const installed = await host.runWith({ input: token.stdout }, 'etcd-agent', 'enrol', '--token-file', '-');
  expect(installed).toMatchObject({ code: 0 });
  return token.stdout.trim();
}

export async function runPreflightCheck(
  lab: Lab,
): Promise<{ code: number | null; findings: PreflightFinding[] }> {
  const { code, stdout, stderr } = await lab.coordinator(['check', '-o', 'json']);
  if (stdout === '') throw new Error(`coordinator check printed nothing: ${stderr}`);
  const { findings } = JSON.parse(stdout) as { findings: PreflightFinding[] };
  // An unreachable node has no other findings.
  expect(findings.filter((finding) => finding.check === 'agent' && finding.result !== 'ok')).toEqual([]);
  return { code, findings };
}

/** Returns a function that runs etcdctl with the settings of `coordinator env`, and returns its output. */
export async function openEtcdctl(
  lab: Lab,
  onlyHost?: LabHost,
): Promise<(args: readonly string[], input?: string) => Promise<string>> {
  const { stdout } = await lab.coordinator(['env', '-o', 'json']);
  const { variables } = JSON.parse(stdout) as { variables: Record<string, string> };
  if (onlyHost !== undefined) variables.ETCDCTL_ENDPOINTS = `https://${onlyHost.address}:2379`;
  const env = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  const binary = [join(checkoutDir, '.cache', 'etcd', '3.4.23', 'etcdctl'), '--command-timeout=30s'];
  return (args, input = '') =>
    mustRun('ip', ['netns', 'exec', labNamespace, 'env', ...env, ...binary, ...args], { input });
}

export function unitFindingOf(
  findings: readonly PreflightFinding[],
  node: string,
): PreflightFinding | undefined {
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

/** Waits until etcd serves and no repair is in progress on any host, which is much cheaper to poll than the CLI. */
async function waitForMembers(lab: Lab): Promise<void> {
  for (const host of lab.hosts) {
    await waitForState(host, 'etcd', 'active');
    await expect.poll(() => existsSync(host.path(repairFile)), { timeout: waitMsMax }).toBe(false);
  }
}

export function waitForExplanation(lab: Lab, host: LabHost, pattern: RegExp): Promise<string> {
  return pollUntilMatches(pattern, async () =>
    (await lab.coordinator(['explain', host.name])).stdout.replace(/\s+/g, ' '),
  );
}

export async function waitUntilHealthy(lab: Lab): Promise<void> {
  await waitForMembers(lab);
  await pollUntil('every member is healthy', waitMsMax, async () => {
    const observed = await health(lab);
    const all = lab.hosts.every(({ name }) => observed[name] === 'healthy');
    return all ? { value: observed } : { notYet: JSON.stringify(observed) };
  });
}

/** Returns whether the coordinator can reach each agent, by node name. */
export async function agentConnectivity(lab: Lab): Promise<Record<string, boolean>> {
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
  await waitForMembers(lab);
  return pollUntil('coordinator status reports no problem', waitMsMax, async () => {
    const report = await status(lab);
    const { code, members } = report;
    const names = members.map(({ name }) => name).sort();
    const all =
      code === 0 &&
      isDeepStrictEqual(
        names,
        lab.hosts.map(({ name }) => name),
      ) &&
      members.every(({ role }) => role !== 'learner');
    const ids = Object.fromEntries(members.map(({ name, id }) => [name, id]));
    return all ? { value: ids } : { notYet: JSON.stringify(report) };
  });
}

export interface HealStatus {
  readonly node: string;
  readonly repair: { readonly stage: string } | null;
  readonly history: readonly { readonly rule: string; readonly oldMemberId: string }[];
  readonly waiting: readonly { readonly rule: string; readonly reason: string }[];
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
export function eventsSince(lab: Lab, sinceMs: number): HealEvent[] {
  return lab.hosts.flatMap(readAgentEvents).filter(({ at }) => Date.parse(at) >= sinceMs);
}

/** Reads an agent's events from its disk, without its outage reports or any line that is still being written. */
export function readAgentEvents(host: LabHost): HealEvent[] {
  const file = host.path('/var/lib/etcd-agent/events.jsonl');
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines
    .filter((line) => line !== '')
    .map((line) => ({ ...JSON.parse(line), node: host.name }))
    .filter(({ rule }) => rule !== outageReportRule);
}
