/** Tests host selection and the rejection of invalid hosts. */
import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../store/topology/read.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { manualInstallInstructions } from './manual.js';
import { checkedSshOptions, resolveInstallTargets } from './targets.js';

const nodeAddresses = nodeAddressesOf(parseTopology(threeNodeTopology, 'c.yaml', () => '').topology);
const [first, second] = nodeAddresses;
const hosts = (names: string[], mapping: string[] = []) =>
  resolveInstallTargets(nodeAddresses, names, mapping).map(
    ({ nodeAddress, host }) => `${nodeAddress.name} ${host}`,
  );

it('targets default to all nodes at their addresses, and can be selected and mapped to hosts', () => {
  expect(hosts([])).toEqual(nodeAddresses.map(({ name, address }) => `${name} ${address}`));
  expect(hosts([second!.name], [`${second!.name}=ann@bastion-2`])).toEqual([`${second!.name} ann@bastion-2`]);
});

it.each(['-oProxyCommand=id', 'a b', 'a;b', '$(id)', '', 'a@-b'])('%j is rejected as a host', (host) => {
  expect(() => hosts([], [`${first!.name}=${host}`])).toThrow('NODE=HOST');
});

it('an unknown node is a usage error that names it', () => {
  expect(() => hosts(['n9'])).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({
        exit: 'usage',
        what: expect.stringContaining('n9'),
        next: 'coordinator install NODE',
      }),
    }),
  );
  expect(() => hosts([], ['n9=h'])).toThrow('NODE=HOST');
});

it('host key checking cannot be disabled', () => {
  expect(checkedSshOptions(['Port=2222', 'StrictHostKeyChecking=accept-new'])).toHaveLength(2);
  for (const option of ['StrictHostKeyChecking=no', 'stricthostkeychecking off']) {
    expect(() => checkedSshOptions([option])).toThrow(
      expect.objectContaining({
        parts: expect.objectContaining({
          exit: 'usage',
          cause: 'secret join tokens are sent over ssh, so the identity of each host must be verified',
          next: 'ssh to each host once and verify its fingerprint, or add its key to known_hosts',
        }),
      }),
    );
  }
  expect(() => checkedSshOptions(['Port'])).toThrow('KEY=VALUE');
});

it('manual installation prints three commands per host, with no secrets', () => {
  const file = (kind: 'deb' | 'rpm', path: string) => ({
    kind,
    version: '1',
    machine: undefined,
    path,
    sha256: '',
  });
  const files = [file('deb', '/x/etcd-agent_1_all.deb'), file('rpm', '/x/etcd-agent-1-1.noarch.rpm')];
  const [text] = manualInstallInstructions(nodeAddresses, { kind: 'files', files }).split('\n\n');
  const commands = text!.split('\n').filter((line) => !line.startsWith('#'));
  expect(commands).toEqual([
    'apt-get install -y ./etcd-agent_1_all.deb',
    expect.stringMatching(
      new RegExp(`^etcd-agent enrol --token-file - +# .*coordinator token ${first!.name}`),
    ),
    'systemctl enable --now etcd-agent',
  ]);
  expect(text).toContain("# or: dnf install -y --disablerepo='*' ./etcd-agent-1-1.noarch.rpm");
});
