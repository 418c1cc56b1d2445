import { missingAsUndefined } from '@etcd-agent/platform';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';

type PathStatus = Awaited<ReturnType<typeof localDisk.stat>>;

/** Inspects a path that the operator gave. Returns undefined if it is missing, and throws Failure if it is inaccessible. */
export async function statIfExists(path: string): Promise<PathStatus | undefined> {
  try {
    return await localDisk.stat(path).catch(missingAsUndefined);
  } catch (error) {
    throw new Failure(
      {
        exit: 'usage',
        what: `cannot access ${path} (${(error as NodeJS.ErrnoException).code})`,
        next: `check the path and its permissions: namei -l ${shellQuote(path)}`,
      },
      { cause: error },
    );
  }
}
