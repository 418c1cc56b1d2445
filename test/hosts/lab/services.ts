/** Queries and controls a host's systemd. */
import { expect } from 'vitest';
import { pollUntil, pollUntilMatches, waitMsMax } from './commands.js';
import type { LabHost } from './host.js';
import { checkoutInHost, nodeInHost } from './paths.js';

export function unitProperty(host: LabHost, unit: string, name: string): Promise<string> {
  return host.must('systemctl', 'show', '--value', '-p', name, unit);
}

export function waitForState(host: LabHost, unit: string, state: string): Promise<string> {
  return pollUntil(`${unit} on ${host.name} is ${state}`, waitMsMax, async () =>
    probeEquals(await unitProperty(host, unit, 'ActiveState'), state),
  );
}

/** Waits until etcd.service has refused or deferred a start, and checks that etcd is not running. */
export async function expectRefused(host: LabHost): Promise<void> {
  await pollUntil('the start is blocked', 60_000, async () => {
    const { code, stderr } = await host.run('cat', '/run/etcd-agent/start-blocked');
    return code === 0 ? { value: undefined } : { notYet: stderr };
  });
  expect(await unitProperty(host, 'etcd', 'MainPID')).toBe('0');
}

/** Expects `systemctl start` to fail with the reason in the status and without a retry. */
export async function expectStartFails(host: LabHost, reason: string, next: string): Promise<void> {
  expect((await host.run('systemctl', 'start', 'etcd')).code).toBe(1);
  await host.must('journalctl', '--sync');
  const { stdout } = await host.run('systemctl', 'status', '--full', '--no-pager', 'etcd');
  expect(stdout).toMatch(new RegExp(`\\]: refusing to start etcd: .*${reason}(.*\\n){1,3}.*\\]: .*${next}`));
  await expectRefused(host);
  expect(await unitProperty(host, 'etcd', 'NRestarts')).toBe('0');
}

export function waitForUnitStatus(host: LabHost, pattern: RegExp): Promise<string> {
  return pollUntilMatches(
    pattern,
    async () => (await host.run('systemctl', 'status', '--full', 'etcd')).stdout,
  );
}

/** Repeats the pending start after a boot as if only `secondsLeft` of its two-minute wait for an agent remained. */
export async function skipGracePeriod(host: LabHost, secondsLeft = 0): Promise<void> {
  const firstAttempt = `$(($(cut -d. -f1 /proc/uptime) - ${120 - secondsLeft}))`;
  await host.sh(`echo ${firstAttempt} >/run/etcd-agent/first-attempt; systemctl restart --no-block etcd`);
}

export async function mainPid(host: LabHost, unit: string): Promise<string> {
  const pid = await unitProperty(host, unit, 'MainPID');
  expect(Number(pid)).toBeGreaterThan(0);
  return pid;
}

export async function killMainProcess(host: LabHost, unit: string): Promise<void> {
  await host.must('sh', '-c', `kill -KILL ${await mainPid(host, unit)}`);
}

/** Waits until the unit's main PID differs from `than`. The old process may still accept connections while it dies. */
export function waitForNewPid(host: LabHost, unit: string, than: string, limitMs = 60_000): Promise<string> {
  return pollUntil(`a new main process of ${unit}`, limitMs, async () => {
    const pid = await unitProperty(host, unit, 'MainPID');
    return pid !== '0' && pid !== than ? { value: pid } : { notYet: pid };
  });
}

/** Converts a comparison to a probe result for `pollUntil`. */
export function probeEquals(observed: string, expected: string) {
  return observed === expected ? { value: observed } : { notYet: observed };
}

/**
 * Runs `program` on the host with the systemd adapter as `services`. Returns the observations recorded by `see(label)`.
 */
export async function runWithSystemdAdapter(
  host: LabHost,
  program: string,
): Promise<Record<string, unknown>> {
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
