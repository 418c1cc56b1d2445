/** etcd's own model checks one history that spans every kind of change. */
import { test } from 'vitest';
import { consistencyMsMax, expectConsistentHistory } from '../support/consistency.js';
import { rotatingVariant } from '../support/rotation.js';
import { needs } from '../tools/needs.js';

test.runIf(needs('etcd 3.5.37', 'etcd 3.6.18', 'etcd 3.7.5'))(
  'the client history is strictly serializable and watches miss no event during a repair, a setting change, a move, a replacement, an upgrade and a downgrade',
  { timeout: consistencyMsMax },
  () => expectConsistentHistory('mixed', rotatingVariant(['3.6.18', '3.5.37', '3.6.18'])),
);
