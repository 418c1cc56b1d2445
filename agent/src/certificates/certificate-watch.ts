/**
 * Records an event when a node certificate is about to expire, because operators might not check the cluster status
 * regularly.
 */

import { classifyExpiry, type ExpiryStatus } from '@etcd-agent/pki';
import type { CertificateUse } from '@etcd-agent/protocol';
import { certificateUse } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { Loop } from '../host/loop.js';
import type { EventLog } from '../host/state/events.js';
import { wasAdopted } from './ca-key-files.js';
import { certificateViews } from './node-keys.js';

const everyMs = 3_600_000;

export class CertificateWatch {
  private readonly loop = new Loop();
  /** Last known expiry status, by certificate name. */
  private readonly known = new Map<string, ExpiryStatus>();

  constructor(
    private readonly host: AgentHost,
    private readonly events: EventLog,
  ) {}

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: () => this.poll(),
      delayMs: () => everyMs,
      onError: (error) => this.host.log.error({ err: error }, 'cannot check certificate expiry'),
    });
  }

  close(): Promise<void> {
    return this.loop.close();
  }

  /** Records an event for each expiring or expired certificate whose status has changed. */
  async poll(): Promise<void> {
    if ((await this.host.store.retirement()) !== undefined) return;
    const now = this.host.clock.now();
    for (const { name, notBefore, notAfter } of await certificateViews(this.host)) {
      const expiryStatus = classifyExpiry(
        { notBefore: new Date(notBefore), notAfter: new Date(notAfter) },
        now,
      );
      const previous = this.known.get(name) ?? 'good';
      this.known.set(name, expiryStatus);
      if (expiryStatus === previous || expiryStatus === 'good') continue;
      const verb = expiryStatus === 'expired' ? 'expired' : 'expires';
      // Only the coordinator knows whether it has the key of an adopted certificate's CA.
      const command = (await wasAdopted(this.host)) ? 'coordinator status' : commands[certificateUse(name)];
      const what = `certificate "${name}" on this node ${verb} at ${notAfter}: ${command}`;
      await this.events.record('waiting', 'certificateEnds', what);
    }
  }
}

const commands: Readonly<Record<CertificateUse, string>> = {
  current: 'coordinator certs renew',
  previous: 'coordinator certs rotate-ca --finish',
  loaded: 'coordinator restart --pending',
};
