/** Problems that no agent reports. The coordinator and `etcd-agent status` each find them by querying the members. */
import { shellQuote } from '../text/shell-quote.js';
import { commandAction, conditional, taskAction } from './action.js';
import { type Problem, problemOf } from './problem.js';

/** An agent does not notice this, because its own connection stays open. */
export function unreadableCertificateProblem(
  { nodes, severity }: Pick<Problem, 'nodes' | 'severity'>,
  clientPort: number,
  coordinator: string,
): Problem<'certificateUnreadable'> {
  return problemOf('certificateUnreadable', {
    nodes,
    severity,
    cause: 'etcd has run out of file descriptors, or cannot read its certificate for another reason',
    consequence: 'The member rejects new connections',
    actions: [
      taskAction(
        nodes,
        'find and stop a client that leaks connections',
        `ss -tn state established sport = :${clientPort}`,
      ),
      conditional(
        'if there is none, and the agent does not restore the files',
        commandAction(`${coordinator} certs renew`),
      ),
    ],
  });
}

interface MisaddressedMember {
  readonly id: string;
  readonly name: string;
  /** From etcd's member list. */
  readonly peerURLs: readonly string[];
  readonly desiredURL: string;
}

export function wrongPeerUrlProblem(
  members: readonly MisaddressedMember[],
  coordinator: string,
): Problem<'peerUrlWrong'> {
  const updates = members.map(
    ({ id, desiredURL }) => `etcdctl member update ${id} --peer-urls ${shellQuote(desiredURL)}`,
  );
  return problemOf('peerUrlWrong', {
    nodes: members.map(({ name }) => name),
    severity: 'warning',
    cause: 'the member list has another peer URL than the topology, probably from etcdctl member update',
    detail: members.map(({ name, peerURLs }) => `${name} is listed as ${peerURLs.join()}`).join('\n'),
    consequence: 'The other members cannot connect to it',
    actions: [commandAction(`eval "$(${coordinator} env)"; ${updates.join(' && ')}`)],
  });
}
