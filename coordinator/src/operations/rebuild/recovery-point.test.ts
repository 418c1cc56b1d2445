import { expect, it } from 'vitest';
import { refuseDamagedLatest } from './recovery-point.js';
import type { RebuildRequest } from './request.js';

it('a rebuild uses a damaged database only if the operator names it', () => {
  const damaged = { name: 's3:a', defect: { kind: 'damaged', reason: 'a zeroed page' } } as const;
  expect(() => refuseDamagedLatest({ snapshot: 'latest' } as RebuildRequest, damaged)).toThrow(
    'a zeroed page',
  );
  expect(() => refuseDamagedLatest({ snapshot: 'a' } as RebuildRequest, damaged)).not.toThrow();
});
