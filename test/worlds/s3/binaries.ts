/** The programs that the off-site backup tests use. `npm run test:all` installs them. */
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';

export const s3Packages = { weed: 'seaweedfs=4.18', age: 'age=1.3.1', rclone: 'rclone=1.73.3' } as const;

export type S3Tool = keyof typeof s3Packages;

export function s3ToolBinary(name: S3Tool): string {
  return join(repoRoot, '.cache', 'bin', s3Packages[name].replace('=', '-'));
}
