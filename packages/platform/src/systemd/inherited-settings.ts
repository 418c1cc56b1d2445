/** Reads the resource limits and sandbox of etcd.service, so that a temporary etcd can run under the same conditions. */
import { basename, join } from 'node:path';
import { linuxFiles as files } from '../files/linux-files.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';
import { callSystemctl, Systemctl } from './systemctl.js';
import { readUnitConfig } from './unit-config.js';
import { openFilesMax } from './unit-file.js';
import { renderSandbox, sandboxFileName } from './unit-sandbox.js';

/**
 * Matches the settings that the temporary unit copies from etcd.service: the user, resource limits and sandbox.
 * Commands, dependencies and systemd-managed directories are not copied, because they would affect the real etcd
 * member.
 */
const inherited =
  /^(User|Group|SupplementaryGroups|Environment|UMask|NoNewPrivileges|LockPersonality|KeyringMode|ProcSubset|TasksMax|DevicePolicy|DeviceAllow|TemporaryFileSystem|CapabilityBoundingSet|AmbientCapabilities|(Limit|Memory|Protect|Private|Restrict|SystemCall)\w+|(ReadOnly|Inaccessible|NoExec|Exec)Paths)\s*=/;

type RealUnit = Pick<EtcdUnit, 'dataDir'>;

/** Returns lines for a `[Service]` section. Throws ServiceError if systemd does not respond. */
export async function readInheritedSettings(real: RealUnit): Promise<string[]> {
  return inheritedSettings(await realUnitTexts(real));
}

export function inheritedSettings(realTexts: readonly string[]): string[] {
  const settings = realTexts
    .flatMap((text) =>
      text
        .replace(/^\s*[#;].*\n/gm, '')
        .replace(/\\\r?\n/g, ' ')
        .split('\n'),
    )
    .map((line) => line.trim())
    .filter((line) => inherited.test(line));
  return [...settings, `LimitNOFILE=${openFilesMax}`];
}

/**
 * Returns the contents of etcd.service and its drop-ins, in the order that systemd applies them. The sandbox drop-in is
 * rendered in memory, because it is not written to disk until the cluster is bootstrapped.
 */
async function realUnitTexts(real: RealUnit): Promise<string[]> {
  const unit = await readUnitConfig(new Systemctl('etcd.service', callSystemctl));
  if (unit.kind === 'unknown') throw new ServiceError('rehearse', unit.why, true);
  const dropIns = unit.kind === 'loaded' ? unit.dropInPaths : await pendingDropIns();
  const fragment = unit.kind === 'loaded' ? [unit.fragmentPath] : [];
  const before = dropIns.filter((file) => basename(file) < sandboxFileName);
  const after = dropIns.filter((file) => basename(file) > sandboxFileName);
  // Treat an unreadable file as empty, because systemd keeps listing a deleted drop-in until the next reload.
  const read = (file: string) => files.readText(file).catch(() => '');
  return Promise.all([...fragment.map(read), ...before.map(read), renderSandbox(real), ...after.map(read)]);
}

/** Scans etcd.service.d for drop-ins, because systemd does not report them until the unit exists. */
async function pendingDropIns(): Promise<string[]> {
  const directory = '/etc/systemd/system/etcd.service.d';
  const names = await files.list(directory).catch(() => []);
  return names.filter((name) => name.endsWith('.conf')).map((name) => join(directory, name));
}
