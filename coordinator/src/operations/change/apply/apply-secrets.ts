/**
 * The part of `apply` that sends the S3 credentials and the webhook configuration. An unusable file or bucket blocks
 * only an `apply` that is about that feature.
 */

import type { UploadConfig, WebhookConfig } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import {
  type AgentSecret,
  agentsWithOutdatedSecret,
  type SecretConfig,
} from '../../../cluster/secrets/agent-secrets.js';
import { s3UploadSecret } from '../../../cluster/secrets/configure-uploads.js';
import { webhookSecret } from '../../../cluster/secrets/configure-webhook.js';
import type { PublishSpecsResult } from '../../../cluster/specs/publish-specs.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { Topology } from '../../../store/topology/read.js';
import { checkBackupDestination, claimBackupDestination } from '../../rehearsal/check-destination.js';
import type { ApplyPlan, LiveApplyPlan } from './plan/apply-facts.js';

export interface SecretObservation<Config> {
  /** The agents whose configuration differs. */
  readonly outdated: readonly string[];
  /** A function, so that serializing the observation cannot disclose the secrets. Throws Failure. */
  config(): Config;
}

export interface SecretOwner extends Pick<Topology, 'name' | 'snapshots'> {
  readonly state: StateDir;
}

/** How `apply` handles one kind of secret. */
export interface SecretHandler<Config extends SecretConfig> {
  readonly secret: AgentSecret<Config>;
  /** Matches the topology keys that configure the feature. */
  readonly keys: RegExp;
  /** Whether the plan sends a different kind of secret, which a failure of this one must not block. */
  sendsOtherSecret(plan: LiveApplyPlan): boolean;
  /** Tests the configuration from the agents that are about to receive it. Returns warnings or throws Failure. */
  test?(
    context: CommandContext,
    owner: SecretOwner,
    config: Config,
    links: readonly NodeLink[],
  ): Promise<Warning[]>;
  afterSending?(owner: SecretOwner, config: Config): Promise<void>;
  /** The command with which the operator can check the result. */
  check(): string;
}

/** Returns undefined if the topology does not use the feature. */
export async function observeSecret<C extends SecretConfig>(
  secret: AgentSecret<C>,
  state: StateDir,
  { target, file }: { readonly target: Topology; readonly file: string },
  links: readonly NodeLink[],
): Promise<SecretObservation<C> | undefined> {
  const settings = secret.settingsOf(target);
  if (settings === undefined) return undefined;
  try {
    const config = await secret.read(state, settings, file);
    const staying = links.filter(
      ({ nodeAddress, hello }) =>
        hello.generation > 0 && target.nodes.some(({ name }) => name === nodeAddress.name),
    );
    const outdated = await agentsWithOutdatedSecret(secret, config, staying);
    return { outdated: outdated.map(({ nodeAddress }) => nodeAddress.name), config: () => config };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return {
      outdated: [],
      config: () => {
        throw error;
      },
    };
  }
}

interface SecretRehearsal<Config> {
  /** The configuration to send. Undefined if there is nothing new, or if it has failed its test. */
  readonly tested?: Config;
  readonly warnings: readonly Warning[];
  /** Why agents keep a configuration that is known to be outdated. */
  readonly unmet?: string;
}

export async function rehearseSecret<C extends SecretConfig>(
  handler: SecretHandler<C>,
  context: CommandContext,
  owner: SecretOwner,
  plan: ApplyPlan & LiveApplyPlan,
  { observed, links }: { readonly observed: SecretObservation<C>; readonly links: readonly NodeLink[] },
): Promise<SecretRehearsal<C>> {
  const changesSettings = plan.changes.some(({ path }) => handler.keys.test(path));
  try {
    const config = observed.config();
    if (observed.outdated.length === 0 && !changesSettings) return { warnings: [] };
    // Enabling the log archive needs new permissions, but no new configuration.
    const testers = observed.outdated.length === 0 ? links : named(links, observed.outdated);
    const warnings = await handler.test?.(context, owner, config, testers);
    return { tested: config, warnings: warnings ?? [] };
  } catch (error) {
    const hasOtherWork = plan.changes.length + plan.restarts.length > 0 || handler.sendsOtherSecret(plan);
    if (!(error instanceof Failure) || changesSettings || !hasOtherWork) throw error;
    const { what, where = [] } = error.parts;
    const text = `the agents keep their ${handler.secret.label}: ${[what, ...where].join('; ')}`;
    // If the file is unreadable, as on a second operator's host, the agents' copy may well be current.
    if (observed.outdated.length === 0) return { warnings: [warning('unknown', text)] };
    return { warnings: [warning('existing', text)], unmet: text };
  }
}

/** Sends the tested configuration to the agents that have the new spec. An agent that fails counts as missed. */
export async function sendTestedSecret<C extends SecretConfig>(
  handler: SecretHandler<C>,
  { terminal }: CommandContext,
  owner: SecretOwner,
  { config, links }: { readonly config: C; readonly links: readonly NodeLink[] },
  published: PublishSpecsResult,
): Promise<PublishSpecsResult> {
  const { secret } = handler;
  await secret.prepare?.(owner.state);
  const { responded, unreachable } = await queryAgents(
    { links: named(links, published.updated), failures: [] },
    (link) => secret.send(link, config),
  );
  await handler.afterSending?.(owner, config);
  const updated = responded.map(({ nodeAddress }) => nodeAddress.name);
  if (updated.length > 0)
    terminal.show(`sent the ${secret.label} to ${updated.join(', ')}; to check: ${handler.check()}`);
  return { ...published, updated, missed: [...published.missed, ...unreachable] };
}

function named(links: readonly NodeLink[], nodes: readonly string[]): NodeLink[] {
  return links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
}

/** The secrets that `apply` sends to the agents. */
export const uploadSecretHandler: SecretHandler<UploadConfig> = {
  secret: s3UploadSecret,
  keys: /^snapshots($|\.s3\b|\.continuous$)/,
  sendsOtherSecret: ({ notifiers = [] }) => notifiers.length > 0,
  test: ({ progress }, { state, ...topology }, config, links) =>
    progress.phase('Test the S3 destination', () => checkBackupDestination(state, topology, config, links)),
  afterSending: ({ state, name }, { settings }) => claimBackupDestination(state, name, settings),
  check: () => refusalAdvice.uploadNow().next,
};

/** There is no test, because it would post a message even in a dry run. */
export const webhookSecretHandler: SecretHandler<WebhookConfig> = {
  secret: webhookSecret,
  keys: /^webhook\b/,
  sendsOtherSecret: ({ uploaders = [] }) => uploaders.length > 0,
  check: () => refusalAdvice.testWebhook().next,
};
