import { expect, test } from 'vitest';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { PreflightCheckName, PreflightFinding } from '../../../cluster/preflight/findings.js';
import { findingsDuringAdoption } from './check-cluster.js';

const failed = (node: string, check: PreflightCheckName): PreflightFinding => ({
  node,
  check,
  result: 'fail',
  message: '',
});

test('during an adoption, a node that is not adopted yet gets a warning for its old etcd unit, but still fails for a clock problem', () => {
  const notAdopted = (['unit', 'data-dir', 'reach-agent', 'healing', 'clock'] as const).map((check) =>
    failed('n1', check),
  );
  expect(findingsDuringAdoption([failed('n0', 'data-dir'), ...notAdopted], ['n0'])).toMatchObject([
    failed('n0', 'data-dir'),
    { node: 'n1', check: 'unit', result: 'warn', next: refusalAdvice.takeRemaining().next },
    failed('n1', 'clock'),
  ]);
});
