/** Advice for cases in which `coordinator recover` is unsafe or not yet needed. */
import { coordinator, sameCommand } from '../coordinator.js';
import type { AdviceContext } from '../row.js';
import { linkRefusals } from './link.js';

const restoreCopyOf = (dataDir: string, node: string) =>
  `copy ${dataDir}/member/snap/db from ${node} to this host, then ${coordinator()} restore FILE --skip-hash-check`;

export const readdressAdvice = () =>
  `if the hosts have new addresses, update the topology file, then run: ${coordinator()} apply -f FILE`;

export const recoveryRefusals = {
  addressesOnly: () => ({
    next: `revert these edits for now and apply them separately later; then: ${sameCommand()}`,
  }),
  newAddressSilent: () => ({
    cause: 'the address is mistyped, agent.yaml still has the old listen address, or the host is down',
    next: `correct the address, or keep the old one for a host that stays down; then: ${sameCommand()}`,
  }),
  recoverBeforeMove: () => ({
    next: `bring the missing hosts back online; or restore the old address of a host that still has data and run: ${coordinator()} recover --dry-run`,
  }),
  oldAddressesFirst: () => ({
    next: `install the newer etcd on every host; or move the hosts back to their old addresses and run: ${coordinator()} upgrade`,
  }),
  quorumStands: () => ({
    cause: 'recovery would discard acknowledged writes; the agents repair failed members automatically',
    next: `${coordinator()} status`,
  }),
  agentsAnswer: () => ({
    next: `rerun the command without that node in --give-up; to remove the node afterwards: ${coordinator()} member remove NODE`,
  }),
  noSuchSurvivor: ({ nodes }: { nodes: readonly string[] }) => ({
    next: `${coordinator()} recover --from NODE   # one of ${nodes.join(', ')}`,
  }),
  survivorNotStarted: ({ node, dataDir }: { node: string; dataDir: string }) => ({
    cause:
      "the surviving member's database is missing the latest WAL entries, which only its own etcd can apply",
    next: [
      `${coordinator()} explain ${node}`,
      `to recover from another node: ${coordinator()} recover --from NODE`,
      `or, as a last resort, restore its database without the latest WAL entries: ${restoreCopyOf(dataDir, node)}`,
    ].join('\n'),
  }),
  /** Advice for a recovery blocked by unreachable nodes. `enough` is true if bringing them back would restore quorum. */
  survivorsSilent: ({
    nodes,
    enough,
    slow = [],
  }: {
    nodes: readonly string[];
    enough: boolean;
    slow?: readonly string[];
  }) => ({
    next: [
      ...slow.map((node) => linkRefusals.agentSlow({ node }).next),
      ...(slow.length === nodes.length
        ? []
        : [
            enough
              ? 'bring the unreachable hosts back online first; that restores quorum with no data loss'
              : 'bring the unreachable hosts back online if possible: they may have newer data than the reachable nodes',
            readdressAdvice(),
          ]),
      `or, if the hosts are permanently lost: ${sameCommand(...nodes.map((node) => `--give-up ${node}`))}`,
    ].join('\n'),
  }),
  /**
   * Advice shown when no reachable node has data to recover from. `aside` is the location of a quarantined data
   * directory, if there is one.
   */
  noSurvivor: ({ aside }: { aside: { readonly node: string; readonly path: string } | undefined }) => ({
    next: [
      `${coordinator()} snapshot list; ${coordinator()} restore FILE`,
      ...(aside === undefined
        ? []
        : [`or, if the quarantined data is newer: ${restoreCopyOf(aside.path, aside.node)}`]),
    ].join('\n'),
  }),
  healingPaused: () => ({ next: `${coordinator()} heal resume` }),
  etcdMasked: ({ node }: AdviceContext) => ({
    next: `on ${node}: systemctl unmask etcd && systemctl enable --now etcd`,
  }),
  etcdStopped: ({ node }: AdviceContext) => ({ next: `on ${node}: systemctl enable --now etcd` }),
};
