/** Runs both programs on the oldest Node.js that `engines` allows. The playground starts its agents with the same binary. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  createWorkspace,
  defaultEtcdVersion,
  etcdBinaries,
  expectExit,
  programPaths,
  repoRoot,
  runProgram,
} from '../support/index.js';
import { nodeReleaseBinary } from '../support/node-release.js';

const { engines } = JSON.parse(readFileSync(join(repoRoot, 'package.json'), 'utf8'));
const oldest = `${engines.node.replace('>=', '')}.0`;

test(`Node.js ${oldest} bootstraps a cluster and repairs a wiped member`, async () => {
  const home = createWorkspace('node');
  // A deprecation warning predicts a failure on a later Node.js, so it also fails the test.
  const env = { ETCD_BIN: etcdBinaries(defaultEtcdVersion).etcd, HOME: home, TMPDIR: home };
  const args = ['--throw-deprecation', programPaths.coordinator, '-o', 'json', 'playground', 'demo'];
  const outcome = await runProgram(await nodeReleaseBinary(oldest), args, { env });
  expectExit(outcome, 0, 'is a healthy voter');
  const { fault, writes } = JSON.parse(outcome.stdout);
  expect(fault.memberAfter).not.toBe(fault.memberBefore);
  expect(writes).toMatchObject({ found: writes.acknowledged, missing: [] });
});
