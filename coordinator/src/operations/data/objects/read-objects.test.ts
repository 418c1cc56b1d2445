import { isInRange, type KeyRange } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import type { PhaseReporter } from '../../../base/progress.js';
import { type ObjectRestoreRequest, readKubernetesObjects } from './read-objects.js';
import { unparsedKeyWarnings } from './unparsed-keys.js';

const namespace = '/kubernetes.io/namespaces/shop';
const firewall = '/openshift.io/registry/egressnetworkpolicy/shop/default';
const deleted = '/openshift.io/authorization/local/policies/shop/default';
const surviving = '/openshift.io/authorization/local/policies/web/default';

async function page(range: KeyRange, _limit: number, revision: string) {
  const keys = (revision === '7' ? [namespace, deleted, surviving, firewall] : [surviving])
    .map((key) => ({ key: Buffer.from(key), value: Buffer.from('opaque'), lease: '0' }))
    .filter(({ key }) => isInRange(key, range));
  return { keys, count: keys.length, more: false, revision: '20' };
}

test.each([
  ['--revision 7', {}],
  [
    '--until 7',
    { deleted: { revision: '8', lastRevision: '9' }, deletion: { directories: [namespace, firewall] } },
  ],
])(
  'a project includes its firewall, and a deleted key of unknown layout is reported with %s',
  async (flags, found) => {
    const request = {
      keyClient: {
        call: (run: (client: object) => unknown) => run({ page, pageWithValues: page, count: page }),
      },
      spool: { store: () => 0 },
      target: { root: '/kubernetes.io/', kind: 'namespace', name: 'shop' },
      source: { revision: '7' },
      ...found,
    } as unknown as ObjectRestoreRequest;
    const selection = await readKubernetesObjects(request, { note: () => {} } as unknown as PhaseReporter);
    expect(selection.objects.map(({ key }) => key)).toEqual([namespace, firewall]);
    expect(selection.unparsed).toEqual([deleted]);
    expect(unparsedKeyWarnings(selection)[0]).toContain(`data restore ${deleted} --exact ${flags}`);
  },
);
