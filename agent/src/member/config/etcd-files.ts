/**
 * Installs `etcd.conf` and the six PEM files in /etc/etcd with the correct owners and modes. The agent keeps its own
 * copies in the state directory.
 */

import {
  checkVersionSupport,
  type EtcdVersion,
  parseEnvFile,
  parseEtcdVersion,
  renderArchitectureConf,
  renderEtcdConf,
  replaceEnvValues,
} from '@etcd-agent/etcd';
import type { WriteOptions } from '@etcd-agent/platform';
import { Fault, type MemberSpec, type NodeObservation } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { AgentPaths } from '../../host/config.js';
import { memoizeByText } from '../../host/memoize-by-text.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { etcdWalSetting, linkExistingWal } from '../data/wal-links.js';
import { prepareConfigDirectory } from './config-directory.js';
import { etcdFilePermissions } from './etcd-access.js';
import { hasRevocationLists, installRevocationFiles } from './revocation-files.js';

const stateKey = 'ETCD_INITIAL_CLUSTER_STATE';

/** A node's certificates and keys in PEM format. Keys never leave the host that generated them. */
export interface NodePems {
  readonly etcdCa: string;
  readonly etcd: string;
  readonly etcdKey: string;
  readonly peerCa: string;
  readonly peer: string;
  readonly peerKey: string;
}

/**
 * Backs up existing PEM files before the agent first overwrites them, because they may contain the only copy of a
 * private key. Safe to call more than once.
 */
export async function backUpForeignPems(host: AgentHost): Promise<void> {
  const { paths } = host;
  const access = await etcdFilePermissions(host);
  for (const path of [
    paths.etcdKey,
    paths.peerKey,
    paths.etcdCa,
    paths.peerCa,
    paths.etcdCert,
    paths.peerCert,
  ]) {
    await keepForeign(host, path, access.secret);
  }
}

async function keepForeign({ files, clock }: AgentHost, path: string, options: WriteOptions): Promise<void> {
  const text = await readOptionalText(files, path);
  if (text === undefined) return;
  const keep = `${path}.before-etcd-agent`;
  const kept = await readOptionalText(files, keep);
  if (kept === text) return;
  const name = kept === undefined ? keep : `${keep}-${clock.now().toISOString().replace(/[:.]/g, '')}`;
  await files.writeAtomic(name, text, options);
}

/**
 * Writes the six PEM files, keys first. Each write is atomic, because etcd reloads its certificates for every
 * connection.
 */
export async function installPems(host: AgentHost, pems: NodePems): Promise<void> {
  const { files, paths } = host;
  const access = await etcdFilePermissions(host);
  await prepareConfigDirectory(host);
  await Promise.all([
    files.writeAtomic(paths.etcdKey, pems.etcdKey, access.secret),
    files.writeAtomic(paths.peerKey, pems.peerKey, access.secret),
  ]);
  await Promise.all([
    files.writeAtomic(paths.etcdCa, pems.etcdCa, access.public),
    files.writeAtomic(paths.peerCa, pems.peerCa, access.public),
    files.writeAtomic(paths.etcdCert, pems.etcd, access.public),
    files.writeAtomic(paths.peerCert, pems.peer, access.public),
  ]);
  await installRevocationFiles(host);
}

/**
 * Generates `etcd.conf` from the member spec, and returns true if the file changed. If the existing file
 * predates the agent, it is first backed up as `etcd.conf.before-etcd-agent`.
 */
export async function installConf(
  host: AgentHost,
  spec: MemberSpec,
  state: 'new' | 'existing',
): Promise<boolean> {
  const { files, paths } = host;
  const access = await etcdFilePermissions(host);
  await linkExistingWal(files, spec.etcd);
  const text = confText(host, spec, state, await startFacts(host, spec));
  const current = await readOptionalText(host.files, paths.etcdConf);
  if (current === text) return false;
  if (current !== undefined && !current.startsWith(confHeader) && !host.keepsForeignCopy?.(paths.etcdConf))
    await keepForeign(host, paths.etcdConf, access.secret);
  await prepareConfigDirectory(host);
  await files.writeAtomic(paths.etcdConf, text, access.public);
  return true;
}

/** Changes the initial cluster state in `etcd.conf` from `new` to `existing`, leaving everything else untouched. */
export async function setClusterStateExisting(host: AgentHost): Promise<void> {
  const { files, paths } = host;
  const text = await files.readText(paths.etcdConf);
  await files.writeAtomic(
    paths.etcdConf,
    withClusterStateExisting(text),
    (await etcdFilePermissions(host)).public,
  );
}

/** Throws RangeError if the text does not set the initial cluster state. */
export function withClusterStateExisting(text: string): string {
  return replaceEnvValues(text, { [stateKey]: 'existing' });
}

const clusterStateOf = memoizeByText((text) => parseEnvFile(text).values.get(stateKey));

/** Summarizes `etcd.conf` for the node's status report. */
export async function summarizeEtcdConf(host: AgentHost): Promise<NodeObservation['conf']> {
  try {
    const text = await readOptionalText(host.files, host.paths.etcdConf);
    if (text === undefined) return { kind: 'missing' };
    const state = clusterStateOf(text);
    return state === undefined
      ? { kind: 'unreadable', why: `${host.paths.etcdConf} has no ${stateKey}` }
      : { kind: 'present', initialClusterState: state };
  } catch (error) {
    return { kind: 'unreadable', why: (error as Error).message };
  }
}

/**
 * Settings that etcd ignores once its data directory is initialized. They are excluded when checking etcd.conf for
 * drift.
 */
export const firstStartKeys = ['ETCD_INITIAL_CLUSTER', stateKey, 'ETCD_INITIAL_CLUSTER_TOKEN'];

/** Returns the paths of etcd files that are missing or do not match `spec` and `pems`. */
export async function damagedFiles(host: AgentHost, spec: MemberSpec, pems: NodePems): Promise<string[]> {
  const { paths } = host;
  const desired: [string, string][] = [
    [paths.etcdKey, pems.etcdKey],
    [paths.peerKey, pems.peerKey],
    [paths.etcdCa, pems.etcdCa],
    [paths.peerCa, pems.peerCa],
    [paths.etcdCert, pems.etcd],
    [paths.peerCert, pems.peer],
  ];
  const differs = await Promise.all(
    desired.map(async ([path, text]) => (await readOptionalText(host.files, path)) !== text),
  );
  const damaged = desired.filter((_, at) => differs[at]).map(([path]) => path);
  const conf = await readOptionalText(host.files, paths.etcdConf);
  return settingsOf(conf ?? '') === (await desiredSettings(host, spec))
    ? damaged
    : [...damaged, paths.etcdConf];
}

const settingsOf = memoizeByText((conf) => {
  const { values } = parseEnvFile(conf);
  return JSON.stringify([...values].filter(([key]) => !firstStartKeys.includes(key)).sort());
});

interface DesiredSettings {
  readonly paths: AgentPaths;
  readonly version: string;
  readonly hasLists: boolean;
  readonly settings: string;
}

/** Values that are needed to generate etcd.conf but are not part of the member spec. */
interface StartFacts {
  readonly version: EtcdVersion;
  readonly hasLists: boolean;
}

async function startFacts(host: AgentHost, spec: MemberSpec): Promise<StartFacts> {
  const [version, hasLists] = await Promise.all([versionToStart(host, spec), hasRevocationLists(host)]);
  return { version, hasLists };
}
const desiredBySpec = new WeakMap<MemberSpec, DesiredSettings>();

/**
 * Returns the settings that etcd.conf should contain. This runs every 10 s, so the result is cached per spec and etcd
 * version.
 */
async function desiredSettings(host: AgentHost, spec: MemberSpec): Promise<string> {
  const facts = await startFacts(host, spec);
  const { version, hasLists } = facts;
  const { paths } = host;
  let known = desiredBySpec.get(spec);
  if (known?.paths !== paths || known.version !== version.text || known.hasLists !== hasLists) {
    const settings = settingsOf(confText(host, spec, 'existing', facts));
    known = { paths, version: version.text, hasLists, settings };
    desiredBySpec.set(spec, known);
  }
  return known.settings;
}

/**
 * Returns the etcd version to use when generating etcd.conf. The installed version takes precedence over the version in
 * the member spec. The two can differ because hosts are upgraded one at a time.
 */
async function versionToStart(host: AgentHost, spec: MemberSpec): Promise<EtcdVersion> {
  const installed = parseEtcdVersion((await host.installedEtcd()) ?? '');
  if (installed !== undefined && checkVersionSupport(installed).kind !== 'refuse') return installed;
  const version = parseEtcdVersion(spec.etcd.version);
  if (version === undefined)
    throw new Fault('invalidParams', `${spec.etcd.version} is not a valid etcd version`);
  return version;
}

/** Header that identifies an etcd.conf written by the agent. */
export const confHeader = '# Written by etcd-agent';

function confText(
  host: AgentHost,
  spec: MemberSpec,
  state: 'new' | 'existing',
  { version, hasLists }: StartFacts,
): string {
  const { paths } = host;
  const { version: _, ...settings } = spec.etcd;
  const body = renderEtcdConf(
    {
      ...definedOnly(settings),
      ...etcdWalSetting(spec.etcd),
      name: spec.node,
      initialCluster: spec.initialCluster,
      initialClusterToken: spec.cluster.token,
      initialClusterState: state,
      client: {
        ...{ certFile: paths.etcdCert, keyFile: paths.etcdKey, trustedCaFile: paths.etcdCa },
        ...(hasLists ? { crlFile: paths.etcdCrl } : {}),
      },
      peer: {
        ...{ certFile: paths.peerCert, keyFile: paths.peerKey, trustedCaFile: paths.peerCa },
        ...(hasLists ? { crlFile: paths.peerCrl } : {}),
      },
    },
    version,
  );
  return `${confHeader} for generation ${spec.generation}: changes made by hand are overwritten.\n${body}${renderArchitectureConf(process.arch, version)}`;
}

type Defined<T> = { [K in keyof T]: Exclude<T[K], undefined> };

// Drop optional settings that zod parsed as undefined.
function definedOnly<T extends object>(value: T): Defined<T> {
  return Object.fromEntries(Object.entries(value).filter(([, each]) => each !== undefined)) as Defined<T>;
}
