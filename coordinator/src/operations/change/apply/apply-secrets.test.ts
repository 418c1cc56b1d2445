import { expect, test } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import {
  rehearseSecret,
  type SecretHandler,
  type SecretOwner,
  uploadSecretHandler,
  webhookSecretHandler,
} from './apply-secrets.js';
import type { ApplyPlan, LiveApplyPlan } from './plan/apply-facts.js';

const unreadable = new Failure({ exit: 'usage', what: 'cannot read the file' });

function rehearse<C extends { settings: unknown }>(
  applied: SecretHandler<C>,
  change: Partial<LiveApplyPlan>,
) {
  const plan = { kind: 'live', changes: [], restarts: [], ...change } as ApplyPlan & LiveApplyPlan;
  const config = () => {
    throw unreadable;
  };
  return rehearseSecret(applied, silentContext('/unused'), {} as SecretOwner, plan, {
    observed: { outdated: [], config },
    links: [],
  });
}

test('apply fails if the webhook or S3 secret file is unreadable and there is nothing else to change', async () => {
  await expect(rehearse(webhookSecretHandler, { uploaders: [] })).rejects.toBe(unreadable);
  await expect(rehearse(uploadSecretHandler, { notifiers: [] })).rejects.toBe(unreadable);
});

test('apply only warns about an unreadable webhook secret file if it is updating the S3 secret, and vice versa', async () => {
  const warned = { warnings: [expect.any(String)] };
  expect(await rehearse(webhookSecretHandler, { uploaders: ['n0'] })).toEqual(warned);
  expect(await rehearse(uploadSecretHandler, { notifiers: ['n0'] })).toEqual(warned);
});
