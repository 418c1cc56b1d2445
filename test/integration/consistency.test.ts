/** etcd's own model checks one history that spans every kind of change. */
import { describe, test } from 'vitest';
import { consistencyMsMax, expectConsistentHistory } from '../support/consistency.js';
import { rotatingVersion } from '../support/rotation.js';
import { needs } from '../tools/needs.js';

const version = rotatingVersion(['3.6.18', '3.5.37', '3.6.18'] as const);

describe.runIf(needs('etcd 3.5.37', 'etcd 3.6.18', 'etcd 3.7.5'))(
  'the client history is strictly serializable and watches miss no event during a repair, a setting change, a move, a replacement, an upgrade and a downgrade',
  { timeout: consistencyMsMax },
  () => {
    test("with etcd's traffic", () => expectConsistentHistory('mixed', version, 'etcd'));

    test('with Kubernetes traffic', { tags: 'extended' }, () =>
      expectConsistentHistory('mixed', version, 'kubernetes'),
    );
  },
);
