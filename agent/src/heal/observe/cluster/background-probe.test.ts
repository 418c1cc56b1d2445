import { type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { BackgroundProbe } from './background-probe.js';

function world() {
  const probes: { respond: () => void; fail: (kind: 'deadline' | 'permissionDenied') => void }[] = [];
  const admin = {
    status: () =>
      new Promise<void>((resolve, reject) => {
        probes.push({ respond: resolve, fail: (kind) => reject(new EtcdError(kind, 'https://a:1', 'no')) });
      }),
  } as unknown as EtcdAdmin;
  let woken = 0;
  const probe = new BackgroundProbe(systemClock, () => {
    woken += 1;
  });
  return { admin, probes, probe, woken: () => woken };
}

test("no background probe is sent if etcd responded to the agent's previous poll", async () => {
  const { admin, probes, probe } = world();
  expect(await probe.unresponsiveReason(admin)).toBeUndefined();
  probe.note('no answer');
  probe.note(undefined);
  expect(await probe.unresponsiveReason(admin)).toBeUndefined();
  expect(probes).toHaveLength(0);
});

test('an unresponsive etcd is probed in the background without blocking polls, and its response wakes the healing loop', async () => {
  const { admin, probes, probe, woken } = world();
  probe.note('no answer');
  expect(await probe.unresponsiveReason(admin)).toBe('no answer');
  expect(await probe.unresponsiveReason(admin)).toBe('no answer');
  expect(probes, 'one probe at a time').toHaveLength(1);
  probes[0]!.fail('deadline');
  expect(await probe.unresponsiveReason(admin), 'the latest failure reason').toBe('no');
  expect(woken()).toBe(0);
  const next = probe.unresponsiveReason(admin);
  probes[1]!.respond();
  expect(await next).toBeUndefined();
  expect(woken()).toBe(1);
});

test('etcd counts as responsive if it answers the background probe with a permission error', async () => {
  const { admin, probes, probe } = world();
  probe.note('no answer');
  const unresponsiveReason = probe.unresponsiveReason(admin);
  probes[0]!.fail('permissionDenied');
  expect(await unresponsiveReason).toBeUndefined();
});
