/** The certificate operator as a fixture for scripted tests. It checks every command with etcdctl and curl. */
import { expect, onTestFinished } from 'vitest';
import { rotatingEtcdVersion } from '../../../support/index.js';
import { TestSite } from '../site.js';
import { createCaHierarchy } from './hierarchy.js';
import type { Ca } from './openssl.js';
import { CertificateOperator } from './operator.js';

export const rotateCaArgs = (...more: string[]) => ['certs', 'rotate-ca', '--yes', ...more];

/** Creates a site without a running cluster, and closes it after the test. */
export async function setUpOperator() {
  const transcript: string[] = [];
  const site = await TestSite.create(rotatingEtcdVersion('3.5.30'), (line) => transcript.push(line));
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(transcript.slice(-12).join('\n'));
    return site.close();
  });
  const { cluster } = site;
  const operator = new CertificateOperator(site);
  const corporateCa = (depth: number, name?: string, level = 0, root?: Ca) =>
    createCaHierarchy(cluster.dir, { depth, traits: name === undefined ? [] : [{ name, level }] }, root);
  async function expectRefused(args: readonly string[], reason: RegExp) {
    const { outcome, changes } = await operator.run(args);
    expect(outcome.code).not.toBe(0);
    expect(outcome.stderr).toMatch(reason);
    expect(changes).toEqual([]);
  }
  return { site, cluster, operator, company: corporateCa, expectRefused };
}
