/** Tests which topology changes are allowed before and after bootstrap. */
import { expect, it } from 'vitest';
import { changesMembers, isAddressChange, needsRestart, unsupportedChanges } from './change-rules.js';

const change = (path: string) => ({ path, before: 'a', after: 'b' });
const paths = (changes: readonly { path: string }[]) => changes.map(({ path }) => path);

const members = ['nodes[0].dataDir', 'nodes[2]', 'etcd.dataDir'];
const addresses = [
  'nodes[0].address',
  'nodes[1].dns',
  'nodes[0].listenClient[0]',
  'etcd.clientPort',
  'agent.port',
];
const settings = ['etcd.quotaBackendBytes', 'etcd.options', 'etcd.options.ETCD_MAX_TXN_OPS'];
const authorities = ['name', 'pki.ca.key.size'];
/** These keys affect only future certificates. */
const lifetimes = ['pki.expiry', 'pki.caExpiry', 'pki.ca.expiry', 'pki.leaf.expiry'];
const policies = ['healing.mode', 'snapshots', 'snapshots.every', 'etcd.install', 'etcd.install.from'];

it('before bootstrap, everything can change except the cluster name and PKI settings', () => {
  const all = [...members, ...addresses, ...authorities, ...lifetimes, ...policies].map(change);
  expect(paths(unsupportedChanges(all, 'made'))).toEqual([...authorities, ...lifetimes]);
});

it('in a running cluster, changes are classified as needing a restart, changing an address, or not affecting the members', () => {
  const all = [...members, ...addresses, ...settings, ...authorities, ...lifetimes, ...policies].map(change);
  expect(paths(unsupportedChanges(all, 'running'))).toEqual([...members, ...authorities]);
  expect(paths(all.filter(needsRestart))).toEqual(settings);
  expect(paths(all.filter(isAddressChange))).toEqual(addresses);
  expect(changesMembers(policies.map(change))).toBe(false);
  expect(changesMembers([change('nodes[0].address')])).toBe(true);
});
