/** A host loses power in the middle of its takeover. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { LabHost } from '../lab/host.js';
import type { AdoptionFixture } from './adoption.js';
import { endpointsHealthy } from './layout.js';
import { expectManaged } from './scenario.js';

/** No node may be taken before this test. Afterward, `host` is taken. */
export function survivesPowerCut(adoption: AdoptionFixture, host: LabHost): void {
  test('after a power cut during the adoption of a node, its original etcd setup returns, and a retry of the adoption succeeds', async () => {
    const take = adoption.adopt('take', adoption.nodeOf(host), '--yes');
    let hasExited = false;
    const interrupted = adoption.operator.run(take).finally(() => {
      hasExited = true;
    });
    // The agent writes etcd.conf last, after it has changed the units, the certificates and the data's owner.
    while (!hasExited && !hasAgentConf(host)) await sleep(2);
    if (hasExited) throw new Error(`take exited before the power cut: ${(await interrupted).stderr}`);
    await host.powerCut();
    await host.boot();
    const { code, stderr } = await interrupted;
    expect(code, stderr).not.toBe(0);
    await endpointsHealthy(adoption.lab, adoption.cluster.admin);
    expect(await adoption.footprint()).toEqual(adoption.footprintBeforeTakeover);
    await adoption.expect(0, ...take);
    await expectManaged(host);
  });
}

function hasAgentConf(host: LabHost): boolean {
  try {
    return readFileSync(host.path('/etc/etcd/etcd.conf'), 'utf8').includes('etcd-agent');
  } catch {
    return false;
  }
}
