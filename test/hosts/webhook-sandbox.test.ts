/** The packaged agent posts to a webhook from inside its systemd sandbox. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { listen, selfSignedCertificate } from '../support/s3-front.js';
import { until } from './lab/commands.js';
import { fromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, waitForAgentPort } from './lab/operator.js';
import { runDir, subnet } from './lab/paths.js';
import { relayIntoLab } from './lab/relay.js';
import { property } from './lab/services.js';

const secret = 'Zq7confidential';

await hostSuite(() => {}, postFromSandbox, { names: ['etcd0'], equip: () => fromPackage });

function postFromSandbox(lab: Lab): void {
  test('the agent delivers webhooks from inside its systemd sandbox, and a hung receiver does not block an agent restart', async ({
    onTestFinished,
  }) => {
    const host = lab.host('etcd0');
    const receiver = { hangs: false, hung: 0, received: [] as string[] };
    const pem = selfSignedCertificate(subnet.coordinator);
    const server = await listen(
      createServer({ key: pem, cert: pem }, (request, response) => {
        if (receiver.hangs) return void receiver.hung++;
        (json(request) as Promise<{ event: string; status: string }>).then(
          ({ event, status }) => response.end(String(receiver.received.push(`${event} ${status}`))),
          () => {},
        );
      }),
    );
    onTestFinished(server.stop);
    const relay = await relayIntoLab(server.port);
    onTestFinished(relay.stop);
    const webhook = { urlFile: join(runDir, 'url'), caFile: join(runDir, 'webhook-ca.pem'), delay: '5s' };
    writeFileSync(webhook.urlFile, `https://${relay.address}/${secret}\n`);
    writeFileSync(webhook.caFile, pem);
    const topology = {
      name: 'sandbox',
      nodes: [{ name: host.name, address: host.address }],
      pki: { key: { algo: 'ecdsa', size: 256 } },
      webhook,
    };
    writeFileSync(join(runDir, 'cluster.yaml'), JSON.stringify(topology));
    expect(await lab.coordinator(['init', '-f', join(runDir, 'cluster.yaml')])).toMatchObject({ code: 0 });
    await host.must('systemctl', 'enable', '--now', 'etcd-agent');
    await waitForAgentPort(host);
    await enrol(lab, host);
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
    expect(await lab.coordinator(['webhook', 'test'])).toMatchObject({ code: 0 });
    expect(receiver.received.splice(0)).toEqual(['test info']);

    const waitFor = (what: string, isDone: () => boolean) =>
      until(what, 120_000, async () => (isDone() ? { value: true } : { notYet: JSON.stringify(receiver) }));
    expect(await lab.coordinator(['heal', 'pause', '--for', '1h', '--reason', 'test'])).toMatchObject({
      code: 0,
    });
    receiver.hangs = true;
    await host.must('systemctl', 'stop', 'etcd');
    await waitFor('a delivery attempt', () => receiver.hung > 0);
    await host.must('systemctl', 'stop', 'etcd-agent');
    expect(await property(host, 'etcd-agent', 'Result')).toBe('success');
    receiver.hangs = false;
    await host.must('systemctl', 'start', 'etcd-agent', 'etcd');
    await waitFor('the end of the outage', () => receiver.received.includes('quorumLost resolved'));
    expect(receiver.received).toEqual(['quorumLost firing', 'quorumLost resolved']);
    expect(await host.must('journalctl', '-u', 'etcd-agent')).not.toContain(secret);
  }, 400_000);
}
