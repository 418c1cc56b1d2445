/**
 * Sends the agents configurations that contain secrets and so cannot be part of a spec. The spec has only the settings,
 * and an agent deletes the secrets when its spec loses them. Agents report a digest of what they have stored.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { StateDir } from '../../store/state/state-dir.js';
import type { TopologyFile } from '../../store/topology/schema/schema.js';
import type { NodeLink } from '../link/dial-node.js';

type Sections = Pick<TopologyFile, 'snapshots' | 'webhook'>;

export interface SecretSource {
  readonly state: StateDir;
  readonly topology: Sections;
}

interface Stored<Settings> {
  readonly sha256: string;
  readonly settings: Settings;
}

export interface AgentSecret<Config extends { readonly settings: unknown }> {
  /** Names the secret in messages, such as `S3 credentials`. */
  readonly label: string;
  /** Returns undefined if the topology does not use the feature. */
  settingsOf(topology: Sections): Config['settings'] | undefined;
  /** Reads the files that the settings name, or throws Failure. `file` names the topology in the advice. */
  read(state: StateDir, settings: Config['settings'], file?: string): Promise<Config>;
  /** The canonical text that an agent hashes. */
  text(config: Config): string;
  stored(link: NodeLink): Promise<Stored<Config['settings']> | null>;
  /** Runs once before the configuration is sent. */
  prepare?(state: StateDir): Promise<void>;
  send(link: NodeLink, config: Config): Promise<unknown>;
}

export type SecretConfig = { readonly settings: unknown };

/** Returns the digest that an agent with this configuration reports. */
export function secretDigest<C extends SecretConfig>(secret: AgentSecret<C>, config: C): string {
  return createHash('sha256').update(secret.text(config)).digest('hex');
}

/** Returns the agents that do not have exactly this configuration. */
export function agentsWithOutdatedSecret<C extends SecretConfig>(
  secret: AgentSecret<C>,
  config: C,
  links: readonly NodeLink[],
): Promise<NodeLink[]> {
  const sha256 = secretDigest(secret, config);
  return agentsWhere(secret, links, (stored) => stored?.sha256 !== sha256);
}

/** Sends the current configuration, if the topology has one. The agents must already have their specs. */
export async function sendSecret<C extends SecretConfig>(
  secret: AgentSecret<C>,
  { state, topology }: SecretSource,
  links: readonly NodeLink[],
): Promise<void> {
  const settings = secret.settingsOf(topology);
  if (settings === undefined || links.length === 0) return;
  const config = await secret.read(state, settings);
  await secret.prepare?.(state);
  await Promise.all(links.map((link) => secret.send(link, config)));
}

/**
 * Configures the agents that have never received the topology's settings, such as a new host or one that missed an
 * `apply`. Never rejects, because these settings must not block a repair; `status` reports an agent that was missed.
 */
export async function sendMissingSecret<C extends SecretConfig>(
  secret: AgentSecret<C>,
  source: SecretSource,
  links: readonly NodeLink[],
): Promise<void> {
  const settings = secret.settingsOf(source.topology);
  if (settings === undefined) return;
  const missing = await agentsWhere(
    secret,
    links,
    (stored) => !isDeepStrictEqual(stored?.settings, settings),
  );
  await sendSecret(secret, source, missing).catch(() => {});
}

async function agentsWhere<C extends SecretConfig>(
  secret: AgentSecret<C>,
  links: readonly NodeLink[],
  matches: (stored: Stored<C['settings']> | null) => boolean,
): Promise<NodeLink[]> {
  const stored = await Promise.all(links.map((link) => secret.stored(link).catch(() => null)));
  return links.filter((_, at) => matches(stored[at]!));
}
