/**
 * Records which etcd version last ran on this node, so that the agent can refuse an upgrade that skips a minor version.
 * etcd does not check this itself, and a package manager can replace the binary at any time.
 */
import { parseEtcdVersion, skipsMinor } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { readOptionalText } from '../../../host/read-optional-text.js';

export class LastServedVersion {
  private known: string | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'installedEtcd'>) {}

  /** Records the version that the local etcd reported. */
  async note(version: string, { cluster }: MemberSpec): Promise<void> {
    const line = `${version} ${cluster.clusterId}`;
    if ((await this.read()) === line) return;
    const { files, paths } = this.host;
    await files.writeAtomic(paths.servedVersion, `${line}\n`, { mode: 0o600 });
    this.known = line;
  }

  /**
   * Returns an error message if starting etcd version `desired` (by default, the installed version) would skip a minor
   * version. The check passes if either the new or the previous version is unknown.
   */
  async blocker({ cluster }: MemberSpec, desired?: string): Promise<string | undefined> {
    const [version = '', clusterId] = (await this.read()).split(' ');
    const last = parseEtcdVersion(version);
    const next = parseEtcdVersion(desired ?? (await this.host.installedEtcd()) ?? '');
    if (clusterId !== cluster.clusterId || last === undefined || next === undefined) return undefined;
    return skipsMinor(last, next)
      ? `etcd ${next.text} is ${desired === undefined ? 'installed' : 'requested'}, but this node last ran etcd ${last.text}; minor versions cannot be skipped`
      : undefined;
  }

  private async read(): Promise<string> {
    this.known ??= (await readOptionalText(this.host.files, this.host.paths.servedVersion))?.trim() ?? '';
    return this.known;
  }
}
