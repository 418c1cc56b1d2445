/** An etcd without an agent in the world's network namespace, on which the commands of "etcd does not start" run. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type RunningProgram, repoRoot } from '../../support/index.js';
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

  /** Runs the first block of commands under a heading, and returns their output. This class stands in for systemd. */
  async followGuide(heading: string): Promise<string> {
    const guide = readFileSync(join(repoRoot, 'docs/guides/etcd-does-not-start.md'), 'utf8');
    const [block] = /(^ {4}.*\n)+/m.exec(guide.split(`# ${heading}\n`)[1]!)!;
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
