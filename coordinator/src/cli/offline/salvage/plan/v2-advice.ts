/** Describes the keys of the v2 API that a salvage omits, and how to keep them. */

import { formatKey } from '@etcd-agent/etcd';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import type { Findings } from './findings.js';

const shownKeysMax = 3;
/** Not etcd's default port, so that no application connects to the copy. */
const clientURL = 'http://127.0.0.1:12379';

/** Returns undefined if there are none. */
export function describeV2Keys({ v2Keys = [] }: Findings): string | undefined {
  if (v2Keys.length === 0) return undefined;
  const shown = v2Keys.slice(0, shownKeysMax).map((key) => formatKey(Buffer.from(key)));
  const more = v2Keys.length > shownKeysMax ? ` and up to ${v2Keys.length - shownKeysMax} more` : '';
  return `keys of the v2 API (${shown.join(', ')}${more})`;
}

/** `etcdctl backup` reads only the raft snapshot and the WAL, so it also works if the database is damaged. */
export function exportV2KeysAdvice({ v2Keys = [], wals }: Findings): string[] {
  if (v2Keys.length === 0) return [];
  const source = wals.find(({ name }) => name.endsWith('/member/wal'))?.name.slice(0, -'/member/wal'.length);
  return [
    `ETCDCTL_API=2 etcdctl backup --data-dir ${source === undefined ? 'DATA_DIR' : shellQuote(source)} --backup-dir v2.etcd   # copies the v2 keys; needs etcd 3.5 or older`,
    `etcd --data-dir v2.etcd --force-new-cluster --enable-v2 --listen-client-urls ${clientURL} --advertise-client-urls ${clientURL} --listen-peer-urls http://127.0.0.1:12380 &`,
    `curl --retry 9 --retry-connrefused -o v2-keys.json '${clientURL}/v2/keys/?recursive=true'   # then stop that etcd`,
  ];
}
