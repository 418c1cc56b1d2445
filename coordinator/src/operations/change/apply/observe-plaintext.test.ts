import { expect, it } from 'vitest';
import { runningCluster } from '../../../testing/running-cluster.js';
import { observePlaintextClients } from './observe-plaintext.js';

it('the clients of a closing http listener are found, and its agent must respond', async () => {
  const cluster = await runningCluster();
  const after = cluster.nodes.map(({ address }) => address);
  const before = after.map((each) =>
    each.name === 'n1' ? { ...each, plaintextURLs: ['http://10.0.0.11:2378'] } : each,
  );
  const incoming = [
    {
      local: { address: '10.0.0.11', port: 2378 },
      remote: { address: '10.0.0.99', port: 5000 },
      isShared: false,
    },
  ];
  cluster.node('n1').handlers['etcd.plaintextConnections'] = () => ({ incoming, own: [] });
  const { links } = cluster.connect();
  cluster.node('n2').isAgentUp = false;
  expect(await observePlaintextClients(links, before, after)).toMatchObject([{ address: '10.0.0.99' }]);
  cluster.node('n1').isAgentUp = false;
  await expect(observePlaintextClients(links, before, after)).rejects.toThrow('n1');
});
