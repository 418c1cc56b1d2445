/** Causes and next steps that several files of this folder share. */

import { shellQuote } from '../../base/advice/shell-quote.js';
import type { Remedy } from '../../base/failure.js';

export function directoryInaccessibleAdvice({ node, path }: { node: string; path: string }): Remedy {
  return { next: `on ${node}: chmod a+x ${shellQuote(path)}` };
}

export function dataDirUnreadableAdvice({
  node,
  dataDir,
}: { readonly dataDir: string } & { node: string }): Remedy {
  return { next: `on ${node}: ls -ld ${dataDir}; etcd-agent must be able to read it` };
}
