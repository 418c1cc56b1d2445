/** Formats an etcd key and its metadata for JSON and YAML output. */
import type { KeyMetadata } from '@etcd-agent/etcd';
import { keyText } from '../../operations/data/key-text.js';

export function keyMetadataView({ key, createRevision, modRevision, version, lease }: KeyMetadata) {
  return { key: keyText(key), createRevision, modRevision, version, lease };
}
