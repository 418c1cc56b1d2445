import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../../store/topology/read.js';
import { checkPlaintextListeners, plaintextClients } from './plan-plaintext.js';

const nodesOf = (etcd: string) =>
  nodeAddressesOf(
    parseTopology(
      `{ name: c, nodes: [{ name: a, address: 10.0.0.1 }], etcd: { ${etcd} } }`,
      'c.yaml',
      () => '',
    ).topology,
  );
const connection = (local: string, address: string, port: number, isShared = false) => ({
  local: { address: local, port: 2379 },
  remote: { address, port },
  isShared,
});

it('when apply closes http listeners, it reports only the clients that are connected to those listeners', () => {
  const incoming = [connection('10.0.0.1', '10.0.0.9', 1), connection('127.0.0.1', '127.0.0.1', 2)];
  const users = (etcd: string) =>
    plaintextClients([[{ node: 'a', incoming, own: [] }]], nodesOf(etcd)).map(({ address }) => address);
  expect(users('')).toEqual(['10.0.0.9', '127.0.0.1']);
  expect(users('plaintext: { listenClient: [127.0.0.1] }')).toEqual(['10.0.0.9']);
  expect(users('plaintext: { listenClient: [0.0.0.0] }')).toEqual([]);
});

it("if http and https share a port, the client list omits agents and brief connections, but not an application on an agent's host", () => {
  const [agent, brief, application] = [1, 2, 3].map((port) => connection('10.0.0.1', '10.0.0.2', port, true));
  const other = { node: 'b', incoming: [], own: [agent!.remote] };
  const samples = [
    [{ node: 'a', incoming: [agent!, brief!, application!], own: [] }, other],
    [{ node: 'a', incoming: [agent!, application!], own: [] }, other],
  ];
  expect(plaintextClients(samples, nodesOf(''))).toMatchObject([{ address: '10.0.0.2', connections: 1 }]);
});

it.each([
  ['3.4.24', false],
  ['3.4.25', true],
  ['3.5.7', false],
  ['3.5.8', true],
])('serving http and https on one port with etcd %s is accepted: %s', (version, isAccepted) => {
  const live = { state: { members: [{ version }] } as never };
  const check = () =>
    checkPlaintextListeners(nodesOf(''), nodesOf('plaintext: { listenClient: [address] }'), live, false);
  if (isAccepted) check();
  else
    expect(check).toThrow(expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) }));
});

it('closing an advertised http port requires --disconnect-clients, even if no application is connected', () => {
  const live = { state: { members: [{ version: '3.5.30' }] } as never };
  const advertised = nodesOf('plaintext: { listenClient: [address], advertise: [http] }');
  const listening = nodesOf('plaintext: { listenClient: [address] }');
  expect(() => checkPlaintextListeners(advertised, nodesOf(''), live, false)).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) }),
  );
  expect(() => checkPlaintextListeners(advertised, nodesOf(''), live, true)).not.toThrow();
  expect(() => checkPlaintextListeners(advertised, listening, live, false)).not.toThrow();
  expect(() => checkPlaintextListeners(listening, nodesOf(''), live, false)).not.toThrow();
});
