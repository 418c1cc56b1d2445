import { expect, test } from 'vitest';
import { Failure } from '../../../base/failure.js';
import type { Progress } from '../../../base/progress.js';
import { type PreviousDataTarget, requireUndamagedQuorum } from './check-previous-data.js';

const damage = new Failure({ exit: 'refused', what: 'a zeroed page' });
const errors: Readonly<Record<string, Failure>> = {
  damaged: damage,
  // It has no quarantine, so a test would be refused.
  untouched: damage,
  full: new Failure({ exit: 'failed', what: 'no disk space' }),
  disconnected: new Failure({ exit: 'unreachable', what: 'connection lost' }),
};

/** Each word is a node. An `untouched` node missed the restore, and a `rejected` one failed an earlier test. */
function check(states: string): Promise<void> {
  const nodes = states.split(' ').map((state, at) => ({
    state,
    name: `etcd${at}`,
    kind: 'linked',
    quarantined: state === 'untouched' ? null : 'previous',
    data: state === 'untouched' ? 'previous' : 'restored',
    repairing: state === 'repairing',
  }));
  const namesOf = (state: string): string[] =>
    nodes.filter((node) => node.state === state).map(({ name }) => name);
  const links = nodes.map(({ name, state }) => ({
    nodeAddress: { name },
    call: () => Promise.reject(errors[state] ?? errors.full),
  }));
  const previous = {
    clusterId: 'previous',
    members: nodes.map(({ name }) => name),
    unwanted: namesOf('removed'),
  };
  const target = {
    cluster: { state: { names: async () => [] } },
    connections: { links },
    facts: { nodes, without: [], previous },
  } as unknown as PreviousDataTarget;
  const progress = { phase: (_: string, run: () => unknown) => run() } as unknown as Progress;
  return requireUndamagedQuorum(progress, target, new Map(namesOf('rejected').map((name) => [name, damage])));
}

test.each(['damaged untouched untouched', 'damaged full full', 'untouched untouched removed removed'])(
  'an undo continues with the nodes "%s"',
  async (states) => {
    await expect(check(states)).resolves.toBeUndefined();
  },
);

test.each([
  ['untouched damaged damaged', 'damaged on too many nodes'],
  ['untouched rejected damaged', 'damaged on too many nodes'],
  ['untouched repairing damaged', 'damaged on too many nodes'],
  ['untouched disconnected untouched', 'connection lost'],
])('an undo stops with the nodes "%s"', async (states, message) => {
  await expect(check(states)).rejects.toThrow(message);
});
