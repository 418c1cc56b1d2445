/**
 * The agent's configuration. Flags override environment variables, which override the YAML file. etcd's own settings
 * come from the member spec sent by the coordinator, not from this configuration.
 */

import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { splitCommandLine } from '@etcd-agent/offsite/formats';
import { agentPortDefault, pathSchema } from '@etcd-agent/protocol';
import { decodeText, readStrictYaml, type YamlProblem } from '@etcd-agent/strict-yaml';
import * as z from 'zod';

const configFileDefault = '/etc/etcd-agent/agent.yaml';

const commandRule = 'must start with the absolute path of a program, and close its quotes';
const logLevels = ['trace', 'debug', 'info', 'warn', 'error'] as const;
const accountName = z.string().regex(/^([a-z_][a-z0-9_-]{0,31})?$/, 'is not a valid user name');

/** `host:port`, where the host is an IPv4 address or a bracketed IPv6 address. */
const listenAddress = z
  .string()
  .regex(/^(\d{1,3}(\.\d{1,3}){3}|\[[0-9a-fA-F:.]+\]):\d{1,5}$/, 'must be ADDRESS:PORT, such as 0.0.0.0:2400')
  .refine((text) => isIP(listenHost(text)) !== 0, 'must contain a valid IP address')
  .refine(
    (text) => listenPort(text) >= 1 && listenPort(text) <= 65_535,
    'must have a port between 1 and 65535',
  );

export const configSchema = z.strictObject({
  /**
   * Address on which the agent accepts connections from coordinators and other agents. `[::]` binds to all IPv4 and
   * IPv6 addresses, or to IPv4 only if IPv6 is disabled.
   */
  listen: listenAddress.default(`[::]:${agentPortDefault}`),
  /** Directory for the agent's identity, keys and member spec. It is created with mode 0700. */
  stateDir: pathSchema.default('/var/lib/etcd-agent'),
  /** Directory for runtime state that must not survive a reboot, such as the marker files that allow etcd to start. */
  runDir: pathSchema.default('/run/etcd-agent'),
  serviceManager: z.enum(['auto', 'systemd', 'process']).default('auto'),
  /**
   * Path to the etcd binary. `auto` prefers a binary uploaded by the coordinator, and falls back to the distribution's
   * package.
   */
  etcdBinary: z
    .union([z.literal('auto'), pathSchema], {
      error: 'must be "auto" or an absolute path without special characters',
    })
    .default('auto'),
  /** Directory for `etcd.conf` and etcd's PEM files. */
  etcdConfigDir: pathSchema.default('/etc/etcd'),
  /** The account that etcd runs as. If empty, etcd runs as the agent's user. */
  etcdUser: accountName.default('etcd'),
  /** A command that prints S3 credentials. If empty, the agent uses the keys that the coordinator sends. */
  s3CredentialProcess: z
    .string()
    .refine(
      (commandLine) => commandLine === '' || splitCommandLine(commandLine)?.[0]?.startsWith('/'),
      commandRule,
    )
    .default(''),
  logLevel: z
    .enum([...logLevels, 'warning'], { error: `must be one of ${logLevels.join(', ')}` })
    .transform((level) => (level === 'warning' ? 'warn' : level))
    .default('info'),
});
export type AgentConfig = z.infer<typeof configSchema>;
export type ConfigKey = keyof AgentConfig;

export const configKeys = Object.keys(configSchema.shape) as ConfigKey[];

/** Returns the environment variable for a setting, such as `ETCD_AGENT_ETCD_BINARY` for `etcdBinary`. */
export function envVariableName(key: ConfigKey): string {
  return `ETCD_AGENT_${key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

/** Returns the command-line flag for a setting, such as `--etcd-binary` for `etcdBinary`. */
export function flagName(key: ConfigKey): string {
  return `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** Collects the problems found in all configuration sources. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  constructor(readonly problems: readonly YamlProblem[]) {
    super(
      problems.map((problem) => `${problem.where}: ${problem.path} ${problem.message}`.trim()).join('\n'),
    );
  }
}

export interface ConfigSources {
  /** Path to the configuration file, as given on the command line. If undefined, the default file is used when present. */
  readonly file: string | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly flags: Partial<Record<ConfigKey, string>>;
}

/** Formats a problem as `FILE:LINE: KEY: MESSAGE`. */
export function formatConfigProblem({ where, path, message }: YamlProblem): string {
  return [where, path, message].filter((part) => part !== '').join(': ');
}

/** Merges the file, environment and flags, in increasing order of precedence. Throws a ConfigError listing all problems. */
export function loadConfig(sources: ConfigSources): AgentConfig {
  const { config, problems } = readConfig(sources);
  if (problems.length > 0) throw new ConfigError(problems);
  return config;
}

export interface ConfigReadResult {
  /** If there are problems, this holds the settings that are valid, and is suitable only for diagnosis. */
  readonly config: AgentConfig;
  readonly problems: readonly YamlProblem[];
}

/**
 * Like `readConfig`, for the daemon. It also rejects the `process` service manager under systemd, because etcd would run
 * inside the agent's unit and be killed whenever the agent restarted.
 */
export function readDaemonConfig(sources: ConfigSources): ConfigReadResult {
  const { config, problems } = readConfig(sources);
  if (config.serviceManager !== 'process' || sources.environment.NOTIFY_SOCKET === undefined)
    return { config, problems };
  const message =
    '"process" cannot be used when the agent runs under systemd: restarting the agent would kill etcd';
  return { config, problems: [...problems, { where: '', path: 'serviceManager', message }] };
}

/** Like `loadConfig`, but returns the problems instead of throwing. */
export function readConfig(sources: ConfigSources): ConfigReadResult {
  const problems: YamlProblem[] = [];
  const merged: Record<string, unknown> = {};

  const label = sources.file ?? sources.environment.ETCD_AGENT_CONFIG ?? configFileDefault;
  const mayBeMissing = sources.file === undefined && sources.environment.ETCD_AGENT_CONFIG === undefined;
  const text = readConfigFile(label, mayBeMissing, problems);
  if (text !== undefined) {
    const reading = readStrictYaml(text, configSchema.partial(), label);
    if (reading.kind === 'ok') Object.assign(merged, definedOnly(reading.value));
    else {
      problems.push(...reading.problems);
      Object.assign(merged, ...text.split('\n').map(validSettingIn));
    }
  }
  for (const key of configKeys) {
    const name = envVariableName(key);
    mergeSetting(key, sources.environment[name], `environment ${name}`, merged, problems);
    mergeSetting(key, sources.flags[key], `flag ${flagName(key)}`, merged, problems);
  }
  problems.push(...unknownEnvironment(sources.environment));
  return { config: configSchema.parse(merged), problems: problems.map(withoutCommand) };
}

/** A message normally quotes the invalid value, but a command's arguments may be secret. */
function withoutCommand(problem: YamlProblem): YamlProblem {
  const key = 's3CredentialProcess';
  const isCommand =
    problem.path === key ||
    [envVariableName(key), flagName(key)].some((name) => problem.where.endsWith(name));
  return isCommand ? { ...problem, message: commandRule } : problem;
}

/** Reads one line of an invalid file, so that a mistake on another line does not hide `stateDir`, for example. */
function validSettingIn(line: string): Record<string, unknown> {
  const key = configKeys.find((each) => line.startsWith(`${each}:`));
  if (key === undefined) return {};
  const reading = readStrictYaml(line, configSchema.partial(), '');
  return reading.kind === 'ok' ? { [key]: reading.value[key] } : {};
}

/** Resolves `auto` with the check documented in sd_booted(3). */
export function serviceManagerOf({ serviceManager }: AgentConfig): 'systemd' | 'process' {
  if (serviceManager !== 'auto') return serviceManager;
  return existsSync('/run/systemd/system') ? 'systemd' : 'process';
}

/** Extracts the port from a validated `host:port`. */
export function listenPort(listen: string): number {
  return Number(listen.slice(listen.lastIndexOf(':') + 1));
}

/** Extracts the host from a validated `host:port` string, removing the brackets from an IPv6 address. */
export function listenHost(listen: string): string {
  return listen.slice(0, listen.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}

/** Defines all paths that the agent uses. */
export function agentPaths(config: AgentConfig) {
  const state = (...parts: string[]) => join(config.stateDir, ...parts);
  const conf = (...parts: string[]) => join(config.etcdConfigDir, ...parts);
  return {
    stateDir: config.stateDir,
    lock: state('agent.lock'),
    /** A placeholder file that the agent can delete to free up space when the disk is full. */
    reserve: state('reserve'),
    joinToken: state('join-token'),
    identity: state('identity.json'),
    /** The private key and CSR for an enrolment in progress. They are tied to one join token. */
    pendingEnrolment: state('pending-enrolment.json'),
    spec: state('member-spec.json'),
    dataDirRecord: state('data-dir.json'),
    /** Persistent healing state. */
    healing: state('healing.json'),
    positions: state('positions.json'),
    repair: state('repair.json'),
    /** Exists from an alarm during which etcd did not check permissions until the members' data has matched. */
    uncheckedAlarm: state('unchecked-alarm'),
    independence: state('independence.json'),
    checkedSnapshot: state('checked-snapshot.tmp'),
    lostWrites: state('lost-writes.json'),
    diskRollback: state('disk-rollback.json'),
    dispute: state('dispute.json'),
    outages: state('outages.json'),
    clusterOutages: state('cluster-outages.json'),
    /** The drain of this node or of another. */
    drain: state('drain.json'),
    keptCopies: state('kept-copies.json'),
    /** The coordinator's encrypted state, and the versions of its current and previous contents. */
    stateCopy: state('coordinator.state'),
    stateCopyLabels: state('coordinator-state.json'),
    /** The etcd version that last ran on this node. */
    servedVersion: state('served-version'),
    /**
     * The last known good etcd configuration. This file exists while a new configuration is being tested and after a
     * rollback.
     */
    trial: state('trial.json'),
    /** The file that tracks an unfinished package installation. */
    packageInstall: state('package-install.json'),
    packageOutput: state('package-manager.log'),
    /** Directory for uploaded etcd binaries. Used only if etcd runs as the agent's user. */
    privateEtcdDir: state('etcd'),
    /** Default snapshot directory. The topology can override it. */
    snapshotsDir: state('snapshots'),
    events: state('events.jsonl'),
    /** What the agent last wrote to etcd's configuration files. Used to detect changes by other programs. */
    writtenFiles: state('written-files.json'),
    /** Copies of the versions that other programs wrote. */
    rewrittenDir: state('rewritten'),
    timelineDir: state('timeline'),
    keysDir: state('keys'),
    certificatesDir: state('certificates'),
    processState: state('process.json'),
    etcdLog: state('etcd.log'),
    /** Replaces `lock` if the state directory is full or read-only. */
    runLock: join(config.runDir, 'fallback.lock'),
    /** Like `reserve`, for the marker files. The unit's script also releases it. */
    runReserve: join(config.runDir, 'reserve'),
    firstStartPermit: join(config.runDir, 'may-start-empty'),
    diskVerified: join(config.runDir, 'cleared'),
    /** When the agent stopped etcd or began to start it. Exists until etcd runs. */
    plannedStop: join(config.runDir, 'planned-stop'),
    /** Exists if `drain` was written since the boot. */
    drainBoot: join(config.runDir, 'drain-recorded'),
    /** How long a start has waited for unreachable agents. */
    peerWait: join(config.runDir, 'peer-wait.json'),
    /** Exists during an automatic defragmentation, and contains its timeout in milliseconds. */
    defragmenting: join(config.runDir, 'defragmenting'),
    /** Exists for ten minutes after an automatic leadership transfer, and contains the raft term that it ended. */
    transferClaim: join(config.runDir, 'transfer-claim'),
    /**
     * The last WAL position that the agent saw. The `diskVerified` file also holds this position, but that file can be
     * deleted, so a separate copy is kept here.
     */
    observedLog: join(config.runDir, 'seen-log'),
    /** Identifies the data files of the running etcd. */
    openFiles: join(config.runDir, 'open-files.json'),
    /** The settings, CAs and binary that the running etcd was started with. */
    startedWith: join(config.runDir, 'started-with'),
    /** What the running agent is doing and waiting for. `etcd-agent status` reads it. */
    activity: join(config.runDir, 'activity.json'),
    runDir: config.runDir,
    etcdConfigDir: config.etcdConfigDir,
    etcdConf: conf('etcd.conf'),
    etcdCa: conf('etcd-root-ca.pem'),
    etcdCert: conf('etcd.pem'),
    etcdKey: conf('etcd-key.pem'),
    etcdCrl: conf('etcd.crl'),
    peerCrl: conf('peer.crl'),
    peerCa: conf('peer-ca.pem'),
    peerCert: conf('peer.pem'),
    peerKey: conf('peer-key.pem'),
  } as const;
}
export type AgentPaths = ReturnType<typeof agentPaths>;

function readConfigFile(path: string, mayBeMissing: boolean, problems: YamlProblem[]): string | undefined {
  try {
    const decoded = decodeText(readFileSync(path));
    if (decoded.kind === 'text') return decoded.text;
    const where = decoded.line === undefined ? path : `${path}:${decoded.line}`;
    problems.push({ where, path: '', message: decoded.message });
    return undefined;
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    if (code === 'ENOENT' && mayBeMissing) return undefined;
    problems.push({ where: path, path: '', message: `cannot be read (${code})` });
    return undefined;
  }
}

function mergeSetting(
  key: ConfigKey,
  text: string | undefined,
  where: string,
  into: Record<string, unknown>,
  problems: YamlProblem[],
): void {
  if (text === undefined) return;
  const parsed = configSchema.shape[key].safeParse(text);
  if (parsed.success) into[key] = parsed.data;
  else
    problems.push({ where, path: '', message: `${JSON.stringify(text)} ${parsed.error.issues[0]!.message}` });
}

const otherNames = new Set(['ETCD_AGENT_CONFIG']);

// Reject unknown variables so that a typo is not silently ignored.
function unknownEnvironment(environment: ConfigSources['environment']): YamlProblem[] {
  const known = new Set([...configKeys.map(envVariableName), ...otherNames]);
  return Object.keys(environment)
    .filter(
      (name) => name.startsWith('ETCD_AGENT_') && !name.startsWith('ETCD_AGENT_TEST_') && !known.has(name),
    )
    .map((name) => ({ where: `environment ${name}`, path: '', message: 'is not a known setting' }));
}

function definedOnly(value: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(value).filter(([, each]) => each !== undefined));
}
