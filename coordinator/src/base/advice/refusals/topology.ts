/** Refusals about the file with the topology, and about changes in it. */
import { coordinator, sameCommand } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

type OfFile = { readonly file: string };

export const topologyRefusals = {
  noTopology: () => ({ next: 'coordinator template > cluster.yaml, then edit it' }),
  notUtf8: ({ file }: OfFile) => ({ next: `save ${file} as UTF-8 in your editor` }),
  topologyWrong: ({ file }: OfFile) => ({
    next: `edit ${file}; coordinator template shows every key with its meaning`,
  }),
  certificatesMade: ({ file }: OfFile) => ({
    cause: 'init has made CAs and certificates for the former name and pki settings',
    next: `put those keys of ${file} back; or begin with a new state: coordinator --state NEWDIR init -f ${shellWord(file)}`,
  }),
  notForApply: ({ file }: OfFile) => ({
    cause: 'it is an older copy, or asks for a change that a running cluster does not take yet',
    next: `what is in force: ${coordinator()} topology   # put those keys of ${file} back`,
  }),
  nodeAdded: ({ node }: { readonly node: string }) => ({
    next: `${coordinator()} install ${node} --package FILE, then ${coordinator()} bootstrap: it joins the cluster`,
  }),
  settingsFirst: ({ file }: OfFile) => ({
    next: `${coordinator()} apply -f ${shellWord(file)} without the new nodes, then again with them`,
  }),
  nodeStillMember: ({ nodes }: { readonly nodes: readonly string[] }) => ({
    cause: 'a member is removed by its name only, so that an old copy of the file removes none',
    next: sameCommand('--remove', ...nodes),
  }),
  correctNodeName: ({ nodes }: { readonly nodes: readonly string[] }) => ({
    next: `correct the name; the nodes are ${nodes.join(', ')}`,
  }),
  notLeftOut: ({ file }: OfFile) => ({ next: `take it out of ${file} first` }),
  placeTaken: () => ({
    next: 'give one of them a free address or port first, apply that, then the other one',
  }),
  notAtNewPlace: ({ node }: { readonly node: string }) => ({
    next: [
      `give the host of ${node} its new address, or correct the topology file; for another agentPort, set it in agent.yaml there first`,
      `if the host was rebuilt: ${coordinator()} token ${node} --replace, then ${sameCommand()}`,
    ].join('\n'),
  }),
  upgradeBeforeMove: () => ({
    next: `${coordinator()} upgrade   # to 3.5.20 or later of 3.5, then ${sameCommand()}`,
  }),
  movesRestart: ({ file }: OfFile) => ({ next: `${coordinator()} apply -f ${shellWord(file)}` }),
  optionsWrong: () => ({ next: 'correct etcd.options; on a host, etcd --help lists what it has' }),
  changeRejected: ({ command }: { readonly command: string }) => ({
    next: `correct the cause on the host, or edit the topology file (its previous content reverts the change), then: ${command}`,
  }),
  learnerMoves: ({ node }: { readonly node: string }) => ({
    cause: 'many etcd versions turn a learner into a voter when its peer URL is updated',
    next: `${coordinator()} member remove ${node}; ${sameCommand()}; ${coordinator()} member replace ${node}`,
  }),
  notToldToAll: ({ file }: OfFile) => ({
    next: `${coordinator()} apply -f ${shellWord(file)}   # again: it sends to the rest`,
  }),
};
