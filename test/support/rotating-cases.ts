/** Slow cases that prove no required claim. Each rotation runs one group, so keep their durations similar. */
import { rotatingVariant } from './rotation.js';

const groups = [
  ['sandboxWebhook', 'streamClientSelfTest', 'watchAfterRevocation'],
  ['frozenTestRestore'],
  ['hungEtcdUnderPatroni', 'webhookSenderDies'],
  ['losslessRoutes', 'hungBucket'],
  ['orphanedTemporaryEtcd', 'overwrittenUnit', 'webhookAgentRestart'],
  ['onlineDefragFallbacks', 'partialPowerLoss'],
] as const;

type RotatingCase = (typeof groups)[number][number];

/** Set `ETCD_AGENT_TEST_CASES=all` to run every case. */
export function runsCase(name: RotatingCase): boolean {
  return (
    process.env.ETCD_AGENT_TEST_CASES === 'all' ||
    rotatingVariant<readonly RotatingCase[]>(groups).includes(name)
  );
}
