/**
 * Tests the lab's isolation from the test machine. No packet leaves its namespaces, a finished run leaves nothing
 * behind, and the next run cleans up after a killed one.
 */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { mustRun, runCommand } from './lab/commands.js';
import { hostSuite } from './lab/host-suite.js';
import { isKilledRun, runUntilKilled, startAndKillRun } from './lab/killed-run.js';
import { labProcesses, leakedResources } from './lab/leaked-resources.js';
import { fiveHostNames, labNamespace, networkNamespaceOf } from './lab/paths.js';

/** Addresses reserved for documentation. No machine has them, and a route lookup sends no packet. */
const outsideAddresses = ['192.0.2.1', '2001:db8::1'];

interface Link {
  readonly ifname: string;
  readonly link_type: string;
  /** The namespace of the veth peer, as an ID local to this namespace. */
  readonly link_netnsid?: number;
}

if (isKilledRun) {
  test(
    'the child test run waits until it is killed by the parent run, which checks what is left behind',
    runUntilKilled,
    600_000,
  );
} else {
  const file = fileURLToPath(import.meta.url);
  const booting = await startAndKillRun(file, 'booting');
  const atWork = booting && (await startAndKillRun(file, 'atWork'));
  await hostSuite(
    () => {},
    (lab) => {
      test('a test run that is killed while its test hosts boot leaves resources behind, but does not block the next run', () => {
        expect(booting?.left).toContain(`network namespace ${labNamespace}`);
        expect(atWork?.pids.length).toBeGreaterThan(10);
      });

      test('the next run removes all processes of a run that was killed with its hosts running', () => {
        expect(atWork?.left).toContain(`network namespace ${labNamespace}`);
        const now = labProcesses().map(({ pid }) => pid);
        expect(atWork?.pids.filter((pid) => now.includes(pid))).toEqual([]);
        expect(lab.hosts.map(({ isRunning }) => isRunning)).toEqual([true]);
      });

      test.each([labNamespace, ...fiveHostNames.map((name) => networkNamespaceOf(name))])(
        'network namespace %s has no route or link that leads out of the isolated test network',
        async (namespace) => {
          const ip = (...words: string[]) => mustRun('ip', ['-json', '-n', namespace, ...words]);
          for (const family of ['-4', '-6']) {
            const routes = JSON.parse(await ip(family, 'route', 'show', 'table', 'all')) as { dst: string }[];
            expect(routes.filter(({ dst }) => dst === 'default')).toEqual([]);
          }
          for (const address of outsideAddresses) {
            const route = await runCommand('ip', ['-n', namespace, 'route', 'get', address]);
            expect(route.stderr).toContain('unreachable');
          }
          const ids = JSON.parse(await ip('netns', 'list-id')) as { nsid: number; name?: string }[];
          const namespaces = [labNamespace, ...fiveHostNames.map((name) => networkNamespaceOf(name))];
          for (const link of JSON.parse(await ip('link')) as Link[]) {
            if (['lo', 'br0'].includes(link.ifname)) continue;
            expect(namespaces, link.ifname).toContain(
              ids.find(({ nsid }) => nsid === link.link_netnsid)?.name,
            );
          }
        },
      );

      test('a finished run leaves nothing behind', async () => {
        expect(await leakedResources()).not.toEqual([]);
        await lab.clear();
        expect(await leakedResources()).toEqual([]);
      });
    },
    { names: ['etcd0'] },
  );
}
