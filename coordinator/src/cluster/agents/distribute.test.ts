import { systemClock } from '@etcd-agent/platform';
import { expect, it, vi } from 'vitest';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { failingCall } from '../../testing/fake-node.js';
import { distributeSnapshot } from './distribute.js';

const report = { note() {} };

async function setUp() {
  const {
    nodes: [source, target],
  } = await certifiedCluster();
  const links = [source.link, { ...target.link, certificateSha256: 'pin' }];
  const grants = new Map<string, number>();
  const stored: string[] = [];
  source.handlers['snapshot.grant'] = ({ sha256, peer, idleMs }) =>
    grants.set(`${sha256} ${peer.name} ${peer.certificateSha256}`, idleMs);
  source.handlers['snapshot.readBinary'] = () => ({ attachment: Buffer.from('data') });
  target.handlers['snapshot.pull'] = () => ({ kind: 'interrupted', received: 0, why: 'no route' });
  target.handlers['snapshot.beginBinary'] = () => ({ received: 0 });
  target.handlers['snapshot.binaryPiece'] = ({ attachment }) => {
    stored.push(String(attachment));
    return { received: 4 };
  };
  target.handlers['snapshot.verify'] = () => ({});
  vi.mocked(systemClock.sleep).mockRestore();
  const distribute = () =>
    distributeSnapshot(
      { kind: 'host', link: source.link, sha256: 'hash', bytes: 4 },
      source.link,
      links,
      report,
    );
  return { source, target, grants, stored, distribute };
}

it('grants only the target access, and only during its copy', async () => {
  const { source, target, grants, stored, distribute } = await setUp();
  target.handlers['snapshot.pull'] = ({ from }) => {
    if (grants.get('hash n1 pin')) stored.push(from.certificateSha256);
    return { kind: 'stored' };
  };
  await distribute();
  expect(stored).toEqual([source.link.certificateSha256]);
  expect([...grants]).toEqual([['hash n1 pin', 0]]);
});

it('relays a copy that stalls, and fails if the target cannot verify it', async () => {
  const { target, stored, distribute } = await setUp();
  await distribute();
  expect(stored).toEqual(['data']);
  target.handlers['snapshot.verify'] = failingCall;
  await expect(distribute()).rejects.toThrow('injected');
});
