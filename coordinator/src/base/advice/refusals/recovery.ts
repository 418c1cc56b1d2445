/** Refusals of `coordinator recover`, and what to do where nothing is to be recovered yet. */
import { coordinator, sameCommand } from '../coordinator.js';
import type { About } from '../row.js';

const restoreCopyOf = (dataDir: string, node: string) =>
  `copy ${dataDir}/member/snap/db of ${node} here, then ${coordinator()} restore FILE --skip-hash-check`;

export const readdressAdvice = () =>
  `if the hosts have new addresses, enter them in the topology file: ${coordinator()} apply -f FILE`;

export const recoveryRefusals = {
  addressesOnly: () => ({
    next: `revert these edits in the file and apply them afterwards; first: ${sameCommand()}`,
  }),
  newAddressSilent: () => ({
    cause: 'the address is mistyped, agent.yaml still listens on the old one, or the host is down',
    next: `correct the address, or keep the old one for a host that stays down; then: ${sameCommand()}`,
  }),
  recoverBeforeMove: () => ({
    next: `bring the missing hosts back; or give a host with data its old address and run: ${coordinator()} recover --dry-run`,
  }),
  oldAddressesFirst: () => ({
    next: `install the newer etcd on every host; or give the hosts their old addresses and run: ${coordinator()} upgrade`,
  }),
  quorumStands: () => ({
    cause: 'a recovery would throw away what it acknowledges; members that fail are repaired by their agents',
    next: `${coordinator()} status`,
  }),
  agentsAnswer: () => ({
    next: `the same command without --give-up of it; to have it removed afterwards: ${coordinator()} member remove NODE`,
  }),
  noSuchSurvivor: ({ nodes }: { nodes: readonly string[] }) => ({
    next: `${coordinator()} recover --from NODE   # one of ${nodes.join(', ')}`,
  }),
  survivorNotStarted: ({ node, dataDir }: { node: string; dataDir: string }) => ({
    cause: 'its database lacks the end of its log, and only its own etcd can write that into it',
    next: [
      `${coordinator()} explain ${node}`,
      `another survivor: ${coordinator()} recover --from NODE`,
      `or, as the last resort, its database without the end of its log: ${restoreCopyOf(dataDir, node)}`,
    ].join('\n'),
  }),
  /** `enough`: with the data of those that are silent there is a quorum. */
  survivorsSilent: ({ nodes, enough }: { nodes: readonly string[]; enough: boolean }) => ({
    next: [
      enough
        ? 'bring them back first; with their data there is a quorum again, and nothing is lost'
        : 'bring them back, if it can be done: their data may be newer than all that is here',
      readdressAdvice(),
      `or, for hosts that do not come back: ${sameCommand(...nodes.map((node) => `--give-up ${node}`))}`,
    ].join('\n'),
  }),
  /** `aside`: where data of the cluster was moved to. */
  noSurvivor: ({ aside }: { aside: { readonly node: string; readonly path: string } | undefined }) => ({
    next: [
      `${coordinator()} snapshot list; ${coordinator()} restore FILE`,
      ...(aside === undefined
        ? []
        : [`or, where what was moved aside is newer: ${restoreCopyOf(aside.path, aside.node)}`]),
    ].join('\n'),
  }),
  healingPaused: () => ({ next: `${coordinator()} heal resume` }),
  etcdMasked: ({ node }: About) => ({
    next: `on ${node}: systemctl unmask etcd && systemctl enable --now etcd`,
  }),
  etcdStopped: ({ node }: About) => ({ next: `on ${node}: systemctl enable --now etcd` }),
};
