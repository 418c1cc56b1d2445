/** Refusals of a bootstrap: what could start a second cluster, forget writes, or touch data that is not its own. */
import { coordinator } from '../coordinator.js';
import type { About } from '../row.js';

export const bootstrapRefusals = {
  unfinishedDiffers: () => ({
    next: `put the topology back, or ${coordinator()} bootstrap --reset to begin anew`,
  }),
  runningDiffers: () => ({
    next: 'put the topology back: a bootstrap changes neither members nor etcd settings of a cluster that runs',
  }),
  hostReinstalled: ({ node }: About) => ({
    next: `if the host was reinstalled: ${coordinator()} token ${node} --replace, enrol it with that token, then ${coordinator()} bootstrap`,
  }),
  formerMemberUnknown: ({ node }: About) => ({
    cause: 'etcd does not answer, and without a quorum no place can be taken over',
    next: `${coordinator()} status; where the quorum is lost for good: ${coordinator()} recover --give-up ${node}, and then this again`,
  }),
  repairsItself: ({ node }: About) => ({
    next: `its agent repairs it, without a bootstrap; what it waits for: ${coordinator()} explain ${node}`,
  }),
  foreignData: ({ node, dataDir }: { node: string; dataDir: string }) => ({
    next: `look at it, then on ${node}: mv ${dataDir} ${dataDir}.old`,
  }),
  formerData: () => ({ next: `${coordinator()} bootstrap --reset   # moves it aside` }),
  resetOfLiving: () => ({
    next: 'stop etcd on every node and move the data dirs aside yourself, then begin with a new state: coordinator --state NEWDIR init -f cluster.yaml',
  }),
  resetUnderWay: () => ({ next: `${coordinator()} bootstrap --reset; then this command again` }),
  checksFailed: () => ({ next: `${coordinator()} check   # shows every check on every node` }),
  otherMembers: () => ({ next: `${coordinator()} member list; ${coordinator()} heal status` }),
  notHealthyInTime: ({ node, command }: { node: string; command: string }) => ({
    cause: "etcd's own log says why",
    next: `${coordinator()} explain ${node}, and the log of etcd there; then run ${command} again: it goes on from here`,
  }),
};
