import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readAppliedFile, rememberAppliedFile } from './applied-file.js';

it("advice keeps naming the operator's file after the stored topology is applied", async () => {
  const stateDir = mkdtempSync(join(tmpdir(), 'applied-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  writeFileSync(join(stateDir, 'cluster.yaml'), '');
  await rememberAppliedFile(stateDir, '/srv/prod.yaml');
  await rememberAppliedFile(stateDir, join(stateDir, 'cluster.yaml'));
  expect(readAppliedFile(stateDir)).toBe('/srv/prod.yaml');
});
