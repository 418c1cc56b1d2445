/** The certificate operator as a fixture for scripted tests. It checks every command with etcdctl and curl. */
import { expect, onTestFinished } from 'vitest';
import { rotatingEtcd } from '../../../support/index.js';
import { Site } from '../site.js';
import { createHierarchy } from './hierarchy.js';
import type { Ca } from './openssl.js';
import { Operator } from './operator.js';

export const rotateCa = (...more: string[]) => ['certs', 'rotate-ca', '--yes', ...more];

/** Creates a site without a running cluster, and closes it after the test. */
export async function setUpOperator() {
  const transcript: string[] = [];
  const site = await Site.create(rotatingEtcd('3.5.30'), (line) => transcript.push(line));
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(transcript.slice(-12).join('\n'));
    return site.close();
  });
  const { cluster } = site;
  const operator = new Operator(site);
  const company = (depth: number, name?: string, level = 0, root?: Ca) =>
    createHierarchy(cluster.dir, { depth, traits: name === undefined ? [] : [{ name, level }] }, root);
  async function expectRefused(args: readonly string[], reason: RegExp) {
    const { outcome, changes } = await operator.run(args);
    expect(outcome.code).not.toBe(0);
    expect(outcome.stderr).toMatch(reason);
    expect(changes).toEqual([]);
  }
  return { site, cluster, operator, company, expectRefused };
}
