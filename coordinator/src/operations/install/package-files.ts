/**
 * Validates the package files supplied by the operator. The package type (deb or rpm) is inferred from the file name
 * and checked against the file's magic bytes.
 */
import { basename, resolve } from 'node:path';
import { linuxFiles, sha256OfFile } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readPackageName } from './plan/package-name.js';
import type { LocalPackage } from './plan/plan.js';

const magic = { deb: Buffer.from('!<arch>\n'), rpm: Buffer.from([0xed, 0xab, 0xee, 0xdb]) } as const;

/** Reads and validates the package files. If any are invalid, throws a usage error that lists all the problems. */
export async function readPackageFiles(paths: readonly string[]): Promise<readonly LocalPackage[]> {
  const readings = await Promise.all(paths.map(readPackageFile));
  const problems = readings.flatMap((reading) => (typeof reading === 'string' ? [reading] : []));
  const files = readings.flatMap((reading) => (typeof reading === 'string' ? [] : [reading]));
  const kinds = new Set(files.map(({ kind, machine }) => `${kind} ${machine}`));
  if (kinds.size < files.length) problems.push('two packages have the same format and architecture');
  if (problems.length === 0) return files;
  throw new Failure({
    exit: 'usage',
    what: 'these packages cannot be used',
    where: problems,
    ...refusals.notPackages(),
  });
}

async function readPackageFile(path: string): Promise<LocalPackage | string> {
  const name = readPackageName(basename(path));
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
