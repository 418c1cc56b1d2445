/** Collects and summarizes the state of the agents' webhook deliveries for `status`. */
import { isDeepStrictEqual } from 'node:util';
import type { WebhookDeliveryProblem, WebhookStatus } from '@etcd-agent/protocol';
import type { NodeLink } from '../link/dial-node.js';
import type { Cluster } from '../record/open-cluster.js';
import { secretDigest } from '../secrets/agent-secrets.js';
import { readWebhookConfig, webhookSecret } from '../secrets/configure-webhook.js';

export interface AgentWebhookStatus extends WebhookStatus {
  readonly node: string;
  /** The agent's wall-clock time. */
  readonly nowMs: number;
}

export interface WebhookDeliveries {
  /** The keys of the problems that an agent has reported and not yet resolved. */
  readonly firing: readonly string[];
  /** The agents whose latest delivery failed. */
  readonly failures: readonly (WebhookDeliveryProblem & {
    readonly node: string;
    readonly forMs: number;
    readonly queued: number;
  })[];
  /** The agents whose configuration is missing or differs from the coordinator's files. */
  readonly unconfigured: readonly string[];
}

export async function queryWebhookStatus(link: NodeLink): Promise<AgentWebhookStatus> {
  const status = await link.call('webhook.status', {});
  return { ...status, node: link.nodeAddress.name, nowMs: Date.now() + link.clock.offsetMs };
}

/** Returns undefined if the topology has no webhook. */
export async function webhookDeliveries(
  { topology }: Pick<Cluster, 'topology'>,
  desired: readonly { readonly name: string }[],
  reported: readonly AgentWebhookStatus[],
): Promise<WebhookDeliveries | undefined> {
  const settings = webhookSecret.settingsOf(topology);
  if (settings === undefined) return undefined;
  // If the coordinator's files are unreadable, the agents' configuration may still be current.
  const current = await readWebhookConfig(settings).then(
    (config) => secretDigest(webhookSecret, config),
    () => undefined,
  );
  const agents = desired.flatMap(({ name }) => reported.find(({ node }) => node === name) ?? []);
  return {
    firing: [...new Set(agents.flatMap(({ firing }) => firing))].sort(),
    failures: agents.flatMap(({ node, failure, queued, nowMs }) =>
      failure === null
        ? []
        : {
            node,
            ...failure.problem,
            queued,
            forMs: Math.max(0, Math.round(nowMs - Date.parse(failure.since))),
          },
    ),
    unconfigured: agents
      .filter(({ config }) =>
        current === undefined ? !isDeepStrictEqual(config?.settings, settings) : config?.sha256 !== current,
      )
      .map(({ node }) => node),
  };
}

export function webhookStatusLines(webhook: WebhookDeliveries | undefined): string[] {
  if (webhook === undefined) return [];
  const { firing, failures } = webhook;
  const problems = firing.length === 0 ? 'no open problems' : `open problems: ${firing.join(', ')}`;
  return [`webhook: ${problems}${failures.length === 0 ? '' : '; deliveries are FAILING'}`];
}
