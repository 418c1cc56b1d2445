/** Finds the Go runtime variables and OOM score of a previous etcd. They are not etcd options, so the topology cannot keep them. */
import { basename, dirname } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import type { RunningEtcd } from '@etcd-agent/protocol';
import { managedUnitName } from './system.js';

/** Matches `NAME=value` in a unit or an environment file, and `name:` followed by `value:` in a pod manifest. */
const assignment =
  /\b(GO(?:MAXPROCS|GC|MEMLIMIT|DEBUG|TRACEBACK))(?:=|["']?,?\s+"?value"?: *)["']?([^\s"'}]+)/g;

/** @param movedAside the drop-ins of etcd.service that the takeover removes. Its other drop-ins stay in effect. */
export async function goRuntimeWarnings(
  files: Pick<Files, 'readText'>,
  startFiles: RunningEtcd['files'],
  movedAside: readonly string[],
): Promise<string[]> {
  const warnings: string[] = [];
  for (const { path, role } of startFiles) {
    const stays =
      role === 'unit' && dirname(path).endsWith(`/${managedUnitName}.d`) && !movedAside.includes(path);
    if (stays || role === 'trustedCa' || role === 'config') continue;
    const text = (await files.readText(path).catch(() => '')).replace(/^\s*[#;].*/gm, '');
    // CentOS's unit sets GOMAXPROCS=$(nproc), which is Go's default.
    for (const [, name, value] of text.matchAll(assignment))
      if (!value!.includes('nproc')) warnings.push(lostSetting(`${name}=${value}`, path, 'Environment='));
    // The agent's drop-in keeps the score of etcd.service itself.
    const [, score] = /^\s*OOMScoreAdjust\s*=\s*(\S+)/m.exec(text) ?? [];
    if (score !== undefined && basename(path) !== managedUnitName)
      warnings.push(lostSetting(`OOMScoreAdjust=${score}`, path));
  }
  return warnings;
}

function lostSetting(setting: string, path: string, directive = ''): string {
  return `${setting} in ${path} is not carried over; to keep it, run systemctl edit etcd after the adoption, add ${directive}${setting} under [Service], and restart the member`;
}
