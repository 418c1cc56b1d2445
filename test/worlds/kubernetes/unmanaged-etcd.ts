/** An etcd without an agent in the world's network namespace, on which the commands of "etcd does not start" run. */

import { join } from 'node:path';
import type { RunningProgram } from '../../support/index.js';
import { anchorOf } from '../../support/manual/code-blocks.js';
import { ManualPage } from '../../support/manual/page.js';
import type { KubernetesWorld } from './kubernetes-world.js';

const peerURL = 'http://127.0.0.1:2380';

export class UnmanagedEtcd {
  readonly clientURL = 'http://127.0.0.1:2379';
  readonly dataDir: string;
  private running: RunningProgram | undefined;

  constructor(private readonly world: KubernetesWorld) {
    this.dataDir = join(world.dir, 'unmanaged');
  }

  start(): RunningProgram {
    const flags = [
      `--name=plain --data-dir=${this.dataDir} --initial-cluster=plain=${peerURL}`,
      `--listen-peer-urls=${peerURL} --initial-advertise-peer-urls=${peerURL}`,
      `--listen-client-urls=${this.clientURL} --advertise-client-urls=${this.clientURL}`,
    ];
    this.running = this.world.spawn(`exec "$ETCD" ${flags.join(' ')}`);
    return this.running;
  }

  async kill(): Promise<void> {
    this.running?.kill('SIGKILL');
    await this.running?.ended;
  }

  /** Runs the commands under a heading, and returns their output. This class stands in for systemd. */
  async followGuide(heading: string): Promise<string> {
    const block = new ManualPage('docs/guides/etcd-does-not-start.md')
      .steps(anchorOf(heading))
      .flatMap(({ language, text }) => (language === 'sh' ? [text] : []))
      .join('');
    const script = block
      .replaceAll(/^ *systemctl .*$/gm, 'true')
      .replaceAll('PEER_URL', peerURL)
      .replaceAll('NAME', 'plain')
      .replaceAll('/var/lib/etcd', this.dataDir);
    if (block.includes('systemctl stop')) await this.kill();
    const { stdout } = await this.world.must(`PATH="$(dirname "$ETCD"):$PATH"\n${script}`);
    if (block.includes('systemctl start')) this.start();
    return stdout;
  }
}
