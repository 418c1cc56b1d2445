import { expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { webhookSchema } from '../../../store/topology/schema/webhook-settings.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import { BootstrapChecks } from './checks.js';
import type { BootstrapObservation } from './observe-and-plan.js';

async function withMissingWebhookFile(isRunning: boolean) {
  const { cluster, record } = await bootstrappedTestCluster();
  const webhook = webhookSchema.parse({ urlFile: cluster.state.file('missing') });
  const observed = {
    cluster: { ...cluster, topology: { ...cluster.topology, webhook } },
    record: isRunning ? record : undefined,
    links: { all: [] },
    situation: {},
    reset: false,
  } as unknown as BootstrapObservation;
  return { checks: new BootstrapChecks(silentContext(cluster.state.path)), observed };
}

it('lets a node join without its webhook, and reports that once as unmet', async () => {
  const { checks, observed } = await withMissingWebhookFile(true);
  await checks.destination(observed);
  await checks.destination(observed);
  expect(checks.unmet).toEqual([expect.stringContaining('unable to notify the webhook')]);
});

it('refuses a new cluster without its webhook', async () => {
  const { checks, observed } = await withMissingWebhookFile(false);
  await expect(checks.destination(observed)).rejects.toThrow('missing');
});
