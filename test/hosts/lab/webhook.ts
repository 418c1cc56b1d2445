/** An HTTPS webhook receiver that the hosts can reach. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { listenOnFreePort, selfSignedCertificate } from '../../support/s3-fault-proxy.js';
import { runDir, subnet } from './paths.js';
import { relayIntoLab } from './relay.js';

type Notification = Readonly<Record<'key' | 'event' | 'status' | 'summary' | 'detail', string>>;

export class WebhookReceiver {
  /** The `webhook` section of the topology. */
  readonly settings = { urlFile: join(runDir, 'url'), caFile: join(runDir, 'webhook-ca.pem'), delay: '5s' };
  /** The path of the URL. */
  readonly secret = 'Zq7confidential';
  readonly received: Notification[] = [];
  hangs = false;
  hungRequests = 0;

  /** The keys of the problems that were reported and not resolved. */
  get openAlerts(): string[] {
    const latest = new Map(this.received.map(({ key, status }) => [key, status]));
    return [...latest.keys()].filter((key) => latest.get(key) === 'firing');
  }

  /** Returns a function that stops the receiver. */
  async start(): Promise<() => Promise<void>> {
    const pem = selfSignedCertificate(subnet.coordinator);
    const server = await listenOnFreePort(
      createServer({ key: pem, cert: pem }, (request, response) => {
        if (this.hangs) {
          this.hungRequests += 1;
          return;
        }
        json(request).then(
          (body) => {
            this.received.push(body as Notification);
            response.end();
          },
          () => {},
        );
      }),
    );
    const relay = await relayIntoLab(server.port);
    writeFileSync(this.settings.urlFile, `https://${relay.address}/${this.secret}\n`);
    writeFileSync(this.settings.caFile, pem);
    return async () => {
      relay.stop();
      await server.stop();
    };
  }
}
