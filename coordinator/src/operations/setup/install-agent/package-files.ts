/**
 * Validates the package files supplied by the operator. The package type (deb or rpm) is inferred from the file name
 * and checked against the file's magic bytes.
 */

import { basename, resolve } from 'node:path';
import { linuxFiles, sha256OfFile } from '@etcd-agent/platform';
import { isLaterBuild } from '@etcd-agent/protocol';
import { carriedPackage } from '../../../base/advice/apply-commands.js';
import { warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import { showNotice } from '../../../base/notices.js';
import { version } from '../../../version.js';
import { parsePackageFileName, sortPackagesNewestFirst } from './plan/package-name.js';
import type { LocalPackage } from './plan/plan.js';

const magic = { deb: Buffer.from('!<arch>\n'), rpm: Buffer.from([0xed, 0xab, 0xee, 0xdb]) } as const;

/** Returns the operator's packages, and the one that the coordinator carries unless one of those takes its place. */
export async function readAgentPackages(paths: readonly string[]): Promise<readonly LocalPackage[]> {
  const given = await readPackageFiles(paths);
  const path = carriedPackage();
  const carried = path === undefined ? [] : await readPackageFiles([path]);
  const isReplaced = ({ kind, machine }: LocalPackage) =>
    given.some((each) => each.kind === kind && (each.machine ?? machine) === machine);
  return [...given, ...carried.filter((each) => !isReplaced(each))];
}

/**
 * Reads and validates the package files, and returns the newest one for each format and architecture. If any are
 * invalid, throws a usage error that lists all the problems.
 */
async function readPackageFiles(paths: readonly string[]): Promise<readonly LocalPackage[]> {
  const readings = await Promise.all(paths.map(readPackageFile));
  const problems = readings.flatMap((reading) => (typeof reading === 'string' ? [reading] : []));
  const files = readings.flatMap((reading) => (typeof reading === 'string' ? [] : [reading]));
  const newest = new Map<string, LocalPackage>();
  for (const file of sortPackagesNewestFirst(files)) {
    const target = `${file.kind} ${file.machine}`;
    const chosen = newest.get(target);
    if (chosen === undefined) newest.set(target, file);
    else if (chosen.version === file.version && chosen.sha256 !== file.sha256)
      problems.push(`${file.path}: has the same version as ${chosen.path}, but different contents`);
  }
  if (problems.length > 0)
    throw new Failure({
      exit: 'usage',
      what: 'these packages cannot be used',
      where: problems,
      next: 'pass only the agent packages, under their original names: etcd-agent_VERSION_ARCH.deb or etcd-agent-VERSION-RELEASE.ARCH.rpm',
    });
  const later = [...newest.values()].find((file) => isLaterBuild(file.version, version));
  if (later !== undefined)
    showNotice(
      warning(
        'requested',
        `etcd-agent ${later.version} is newer than this coordinator (${version}), which may reject its responses; upgrade the coordinator first`,
      ),
    );
  return [...newest.values()];
}

async function readPackageFile(path: string): Promise<LocalPackage | string> {
  const name = parsePackageFileName(basename(path));
  // The shell passes a wildcard on unchanged if it matches nothing.
  if (name === undefined && path.includes('*'))
    return `${path}: the shell did not expand this wildcard to any file`;
  if (name === undefined) return `${path}: not a valid etcd-agent package file name`;
  const absolute = resolve(path);
  const start = magic[name.kind];
  try {
    if (!start.equals(await linuxFiles.readHead(absolute, start.length)))
      return `${path}: not a valid .${name.kind} file`;
    return { ...name, path: absolute, sha256: await sha256OfFile(absolute) };
  } catch (error) {
    return `${path}: cannot be read (${(error as NodeJS.ErrnoException).code})`;
  }
}
