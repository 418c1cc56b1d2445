/** Queries and controls a host's systemd. */
import { expect } from 'vitest';
import { until } from './commands.js';
import type { Host } from './host.js';
import { checkoutInHost, nodeInHost } from './paths.js';

export function property(host: Host, unit: string, name: string): Promise<string> {
  return host.must('systemctl', 'show', '--value', '-p', name, unit);
}

/** Waits until etcd.service has refused or deferred a start, and checks that etcd is not running. */
export async function expectRefused(host: Host): Promise<void> {
  await until('the start is blocked', 60_000, async () => {
    const { code, stderr } = await host.run('cat', '/run/etcd-agent/start-blocked');
    return code === 0 ? { value: undefined } : { notYet: stderr };
  });
  expect(await property(host, 'etcd', 'MainPID')).toBe('0');
}

/** Repeats the pending start after a boot as if the time for which it waits for an agent had passed. */
export async function skipGracePeriod(host: Host): Promise<void> {
  await host.must(
    'sh',
    '-ec',
    'echo -1000 >/run/etcd-agent/first-attempt; systemctl restart --no-block etcd',
  );
}

export async function mainPid(host: Host, unit: string): Promise<string> {
  const pid = await property(host, unit, 'MainPID');
  expect(Number(pid)).toBeGreaterThan(0);
  return pid;
}

export async function kill(host: Host, unit: string): Promise<void> {
  await host.must('sh', '-c', `kill -KILL ${await mainPid(host, unit)}`);
}

/** Waits until the unit's main PID differs from `than`. The old process may still accept connections while it dies. */
export function waitForNewPid(host: Host, unit: string, than: string, limitMs = 60_000): Promise<string> {
  return until(`a new main process of ${unit}`, limitMs, async () => {
    const pid = await property(host, unit, 'MainPID');
    return pid !== '0' && pid !== than ? { value: pid } : { notYet: pid };
  });
}

/** Converts a comparison to a probe result for `until`. */
export function asExpected(seen: string, expected: string) {
  return seen === expected ? { value: seen } : { notYet: seen };
}

/**
 * Runs `program` on the host with the systemd adapter as `services`. Returns the observations recorded by `see(label)`.
 */
export async function callServices(host: Host, program: string): Promise<Record<string, unknown>> {
  const text = `
    import { existsSync, writeFileSync } from 'node:fs';
    import { systemdServices } from '@etcd-agent/platform';
    const services = systemdServices({
      markers: { diskVerifiedFile: '/run/etcd-agent/cleared', firstStartPermitFile: '/run/etcd-agent/may-start-empty' },
    });
    const seen = {};
    const see = async (label) => { seen[label] = await services.observe(); };
    const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
    ${program}
    process.stdout.write(JSON.stringify(seen));`;
  const inTests = ['env', '-C', `${checkoutInHost}/test`] as const;
  return JSON.parse(await host.must(...inTests, nodeInHost, '--input-type=module', '-e', text)) as Record<
    string,
    unknown
  >;
}
