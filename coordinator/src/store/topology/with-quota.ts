/** Sets the quota in topology YAML, preserving comments and all other content. This module has no side effects. */

import type { Topology } from './read.js';
import { topologyDocument } from './spellings.js';

export function withQuota(
  topology: Topology,
  text: string,
  quotaBackendBytes: number,
): { readonly text: string; readonly topology: Topology } {
  const document = topologyDocument(text);
  document.setIn(['etcd', 'quotaBackendBytes'], quotaBackendBytes);
  return {
    text: document.toString({ lineWidth: 0 }),
    topology: { ...topology, etcd: { ...topology.etcd, quotaBackendBytes } },
  };
}
