/**
 * Updates a topology to match the agents' member specs. Preserves YAML comments and any settings that the specs do not
 * cover. This module has no side effects.
 */
import { isDeepStrictEqual } from 'node:util';
import { compareVersions, parseEtcdVersion } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import { isMap } from 'yaml';
import { canonicalAddress, isHttp, urlHost, urlPort } from './addresses.js';
import { nodeAddressesOf } from './node-addresses.js';
import { plaintextSettingsOf } from './plaintext.js';
import { etcdTuningOf } from './schema/etcd-settings.js';
import { healingPolicy, healingSettings } from './schema/healing-settings.js';
import type { TopologyFile } from './schema/schema.js';
import { snapshotPolicy, snapshotSettings } from './schema/snapshot-settings.js';
import { topologyDocument } from './schema/spellings.js';
import { webhookSection, webhookSettings } from './schema/webhook-settings.js';

type Values = Readonly<Record<string, unknown>>;
type Node = TopologyFile['nodes'][number];

export function topologyFromSpecs(
  text: string,
  stored: TopologyFile,
  newest: MemberSpec,
  specs: readonly MemberSpec[],
): string {
  const document = topologyDocument(text);
  let isEdited = false;
  const update = (path: readonly (string | number)[], before: Values, after: Values) => {
    for (const key of Object.keys({ ...before, ...after })) {
      if (isDeepStrictEqual(before[key], after[key])) continue;
      isEdited = true;
      if (path.length > 0 && !isMap(document.getIn(path))) document.setIn(path, document.createNode({}));
      if (after[key] === undefined) document.deleteIn([...path, key]);
      else document.setIn([...path, key], document.createNode(after[key]));
    }
  };

  const { dataDir, clientPort, peerPort, listenClient, plaintext } = stored.etcd;
  const install = runningRelease(stored.etcd.install, newest);
  const walDir = defaultWalDir(stored, newest, specs);
  const ports = newest.agents.map((agent) => portsOf(agent, newest));
  const agent = { port: shared(ports.map((each) => each.agentPort)) ?? stored.agent.port };
  const etcd = {
    ...{ dataDir, walDir, listenClient, plaintext, install, ...baseSettings(stored, newest, specs) },
    clientPort: shared(ports.map((each) => each.clientPort)) ?? clientPort,
    peerPort: shared(ports.map((each) => each.peerPort)) ?? peerPort,
  };
  update(['agent'], stored.agent, agent);
  update(['etcd'], stored.etcd, etcd);
  update(['healing'], healingSettings(healingPolicy(stored.healing)), healingSettings(newest.healing));
  update(
    [],
    {
      snapshots: stored.snapshots && snapshotSettings(snapshotPolicy(stored.snapshots), stored.snapshots.s3),
    },
    { snapshots: newest.snapshots && snapshotSettings(newest.snapshots, newest.s3) },
  );
  update([], { maintenance: stored.maintenance }, { maintenance: newest.maintenance });
  update(
    [],
    { webhook: stored.webhook && webhookSection(webhookSettings(stored.webhook)) },
    { webhook: newest.webhook && webhookSection(newest.webhook) },
  );

  const nodes = nodesOf({ ...stored, agent, etcd }, newest, specs);
  const names = (list: readonly Node[]) => list.map(({ name }) => name).join();
  if (names(nodes) !== names(stored.nodes)) update([], { nodes: stored.nodes }, { nodes });
  else for (const [at, node] of nodes.entries()) update(['nodes', at], stored.nodes[at]!, node);
  return isEdited ? document.toString({ lineWidth: 0 }) : text;
}

/**
 * Follows an upgrade, so that the next `apply` does not downgrade etcd. A newer stored version is an upgrade
 * that has yet to run, and a pinned checksum fits only the stored version.
 */
function runningRelease(install: TopologyFile['etcd']['install'], { etcd }: MemberSpec) {
  if (install?.from !== 'release' || install.mirror?.startsWith('http:')) return install;
  const running = parseEtcdVersion(etcd.version);
  if (running === undefined || compareVersions(running, parseEtcdVersion(install.version)!) <= 0)
    return install;
  const { sha256: _, ...unpinned } = install;
  return { ...unpinned, version: `${running.major}.${running.minor}.${running.patch}` };
}

/** Returns the nodes whose etcd settings differ from the topology, for example because an `apply` has not finished. */
export function deviatingSettings(topology: TopologyFile, newest: MemberSpec, specs: readonly MemberSpec[]) {
  return currentSettings(newest, specs).filter(({ settings }) => !hasSettings(topology, settings));
}

/**
 * Chooses the cluster-wide etcd settings for the topology. If the nodes have different settings, a rollback returns
 * them to the ones chosen here. Prefers the stored settings if any node still uses them, and otherwise picks the most
 * common settings.
 */
function baseSettings(stored: TopologyFile, newest: MemberSpec, specs: readonly MemberSpec[]) {
  const all = currentSettings(newest, specs).map(({ settings }) => settings);
  const count = (settings: Values) => all.filter((each) => isDeepStrictEqual(each, settings)).length;
  const [commonest = etcdTuningOf(newest)] = [...all].sort((a, b) => count(b) - count(a));
  return all.find((settings) => hasSettings(stored, settings)) ?? commonest;
}

/**
 * Chooses `etcd.walDir`. A node can override this key but cannot unset it, so the key is removed if any node keeps its
 * WAL in the data directory.
 */
function defaultWalDir(stored: TopologyFile, newest: MemberSpec, specs: readonly MemberSpec[]) {
  const desired = specs.filter(({ node }) => !newest.unwanted.includes(node));
  return desired.some(({ etcd }) => etcd.walDir === undefined) ? undefined : stored.etcd.walDir;
}

function hasSettings(topology: TopologyFile, settings: Values): boolean {
  // An explicit `clientCertificates: identify` is parsed as undefined, which a spec omits.
  return isDeepStrictEqual(JSON.parse(JSON.stringify(etcdTuningOf(topology))), settings);
}

function currentSettings(newest: MemberSpec, specs: readonly MemberSpec[]) {
  return specs
    .filter(({ node }) => !newest.unwanted.includes(node))
    .map((spec) => ({ node: spec.node, settings: etcdTuningOf(spec) }));
}

/**
 * Builds the topology's node list from the specs, adding per-node overrides only for values that differ from the
 * defaults.
 */
function nodesOf(topology: TopologyFile, newest: MemberSpec, specs: readonly MemberSpec[]): Node[] {
  const enrolled = newest.agents.map((agent) => {
    const { name, address } = agent;
    const node = { ...topology.nodes.find((each) => each.name === name), name, address };
    const peerURL = newest.initialCluster.find((member) => member.name === name)!.peerURLs[0]!;
    const peerAddress = urlHost(peerURL);
    if (peerAddress !== canonicalAddress(node.peerAddress ?? address)) node.peerAddress = peerAddress;
    // A node's data directory and listeners appear only in its own spec.
    const own = specs.find((spec) => spec.node === name)?.etcd;
    const { clientPort } = portsOf(agent, newest);
    const urlsOf = (plaintext: Node['plaintext']) => {
      const each = nodeAddressesOf({ ...topology, nodes: [{ ...node, clientPort, plaintext }] })[0]!;
      return [each.plaintextURLs, each.advertiseClientURLs, isHttp(each.peerURL)];
    };
    const plaintext =
      own === undefined
        ? { ...(node.plaintext ?? topology.etcd.plaintext), peers: isHttp(peerURL) }
        : (plaintextSettingsOf({ ...own, peerURL }, { address, clientPort }) ?? false);
    if (!isDeepStrictEqual(urlsOf(plaintext), urlsOf(node.plaintext))) node.plaintext = plaintext;
    const resolved = nodeAddressesOf({ ...topology, nodes: [node] })[0]!;
    const actual = { ...portsOf(agent, newest), dataDir: own?.dataDir ?? resolved.dataDir };
    const overrides = Object.entries(actual).filter(
      ([key, value]) => resolved[key as keyof typeof actual] !== value,
    );
    if (own !== undefined && own.walDir !== resolved.walDir) {
      if (own.walDir === undefined) delete node.walDir;
      else node.walDir = own.walDir;
    }
    const listens =
      own === undefined
        ? undefined
        : extraHosts(own.listenClientURLs, [...own.advertiseClientURLs, agent.clientURLs[0]!]);
    if (
      listens !== undefined &&
      !isDeepStrictEqual(listens, extraHosts(resolved.listenClientURLs, [resolved.clientURL]))
    )
      node.listenClient = listens.length === 0 ? [canonicalAddress(address)] : listens;
    return { ...node, ...Object.fromEntries(overrides) };
  });
  const notEnrolled = topology.nodes.filter(
    ({ name }) =>
      newest.initialCluster.some((each) => each.name === name) &&
      !enrolled.some((each) => each.name === name),
  );
  return [...enrolled, ...notEnrolled];
}

function portsOf({ name, port, clientURLs }: MemberSpec['agents'][number], { initialCluster }: MemberSpec) {
  const { peerURLs } = initialCluster.find((member) => member.name === name)!;
  return { agentPort: port, clientPort: urlPort(clientURLs[0]!), peerPort: urlPort(peerURLs[0]!) };
}

function extraHosts(listenURLs: readonly string[], advertised: readonly string[]): string[] {
  return listenURLs.filter((url) => !isHttp(url) && !advertised.includes(url)).map(urlHost);
}

function shared(values: readonly number[]): number | undefined {
  return values.length > 1 && new Set(values).size === 1 ? values[0] : undefined;
}
