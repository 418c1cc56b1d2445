/** Tests the cause and the suggested commands reported for an unreachable agent. */
import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../store/topology/read.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { diagnoseUnreachableAgent } from './wait-for-agent.js';

const nodeAddress = nodeAddressesOf(parseTopology(threeNodeTopology, 'c.yaml', () => '').topology)[0]!;

it('a failed agent unit is reported with the tail of its log', () => {
  const { parts } = diagnoseUnreachableAgent(
    nodeAddress,
    'unit failed\nlog the configuration has problems\n',
    true,
  );
  expect(parts).toMatchObject({ exit: 'unreachable', what: expect.stringContaining('unit state is failed') });
  expect(parts.where).toContain('agent log: the configuration has problems');
});

it('a host firewall is reported with its command for opening the three ports', () => {
  const { parts } = diagnoseUnreachableAgent(nodeAddress, 'unit active\nfirewall firewalld\n', false);
  expect(parts.cause).toContain('firewalld');
  expect(parts.next).toContain(
    'firewall-cmd --permanent --add-port={2379,2380,2400}/tcp && firewall-cmd --reload',
  );
  expect(diagnoseUnreachableAgent(nodeAddress, 'unit active\nfirewall ufw\n', false).parts.next).toContain(
    'ufw allow 2379,2380,2400/tcp',
  );
});

it('a firewall between the hosts is suspected if the host has none', () => {
  expect(diagnoseUnreachableAgent(nodeAddress, 'unit active\n', false).parts).toMatchObject({
    cause: expect.stringContaining('between'),
    next: expect.stringContaining('2379, 2380, 2400'),
  });
});

it('a non-default agent port in the topology is reported with the required listen setting', () => {
  const { parts } = diagnoseUnreachableAgent({ ...nodeAddress, agentPort: 2500 }, 'unit active\n', true);
  expect(parts.next).toContain('listen: "[::]:2500"');
});
