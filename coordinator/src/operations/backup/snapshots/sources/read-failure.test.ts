import { OffsiteError } from '@etcd-agent/offsite/formats';
import { expect, test } from 'vitest';
import { backupReadFailure } from './read-failure.js';

test.for([
  ['archived', 'restored from the archive'],
  ['wrongAddressing', '# addressing: virtual'],
] as const)('the next step after the error kind %s mentions "%s"', ([kind, next]) => {
  expect(backupReadFailure(new OffsiteError(kind, 'HTTP 403', 'cause'), 'cannot read')).toMatchObject({
    parts: { exit: 'failed', next: expect.stringContaining(next) },
  });
});
