import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { loadedCaBundles, saveLoadedCaBundles } from './loaded-ca-bundles.js';

test('the CAs that etcd loaded stay known through several installations, until etcd restarts', async () => {
  const { host } = bareHost({ 'etc/etcd/etcd-root-ca.pem': 'first', 'run/cleared': '' });
  const startWith = (ca: string) =>
    writeFileSync(host.paths.startedWith, `1:1\n${createHash('sha256').update(ca).digest('hex')}  -\n`);
  startWith('first');
  for (const next of ['second', 'third']) {
    await saveLoadedCaBundles(host);
    writeFileSync(host.paths.etcdCa, next);
  }
  expect(await loadedCaBundles(host)).toMatchObject({ etcd: 'first', isPrevious: true });
  startWith('second');
  expect(await loadedCaBundles(host)).toBeUndefined();
  startWith('third');
  expect(await loadedCaBundles(host)).toMatchObject({ etcd: 'third', isPrevious: false });
});
