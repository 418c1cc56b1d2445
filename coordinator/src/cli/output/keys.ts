/** Formats a key and its revisions for JSON and YAML output. */
import type { KeyFacts } from '@etcd-agent/etcd';
import { keyText } from '../../operations/data/key-text.js';

export function factsView({ key, createRevision, modRevision, version, lease }: KeyFacts) {
  return { key: keyText(key), createRevision, modRevision, version, lease };
}
