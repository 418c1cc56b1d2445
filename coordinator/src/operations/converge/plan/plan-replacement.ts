/** Decides whether `apply` may replace the member of a node whose host has no agent identity. */
import { moveDataAsideCommand } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import { Failure, type Remedy } from '../../../base/failure.js';
import type { HostProbe } from '../../setup/install-agent/plan/probe.js';

/** What the rest of the cluster knows about the node's previous member. */
export interface LostMemberFacts {
  readonly node: string;
  readonly hasQuorum: boolean;
  /** The node's previous address, if its agent or etcd responds there. */
  readonly respondsAt: string | undefined;
  /** The nodes whose agents reach the previous agent or etcd. */
  readonly reachedBy: readonly string[];
  /** The serving nodes whose agents did not respond, or have not checked yet. */
  readonly undecided: readonly string[];
  readonly isDrained: boolean;
}

export interface NewHostFacts {
  readonly runsEtcd: boolean;
  /** The output of `probeStorageScript`. */
  readonly storage: string;
}

type ReplacementBlocker = Remedy & { readonly cause: string };

export function memberBlocker(facts: LostMemberFacts, address: string): ReplacementBlocker | undefined {
  const { node, hasQuorum, respondsAt, reachedBy, undecided } = facts;
  const status = `${coordinator()} status`;
  if (respondsAt === address)
    return { cause: `the member on ${node} still responds`, ...refusalAdvice.identityLost({ node }) };
  if (respondsAt !== undefined)
    return {
      cause: `${node} still responds at ${respondsAt}`,
      next: `correct the address of ${node} in the topology file, or first shut down the host at ${respondsAt}`,
    };
  if (!hasQuorum)
    return { cause: 'the other members have no quorum', next: `${status}   # shows how to recover it` };
  if (reachedBy.length > 0)
    return {
      cause: `the previous host of ${node} still responds to ${reachedBy.join(', ')}`,
      next: `check the address of ${node}, and shut its previous host down; then: ${rerunCommand()}`,
    };
  if (undecided.length > 0)
    return {
      cause: `${undecided.join(', ')} cannot confirm that the previous host of ${node} is gone`,
      next: `${status}; then: ${rerunCommand()}`,
    };
  return undefined;
}

export function hostBlocker(
  node: string,
  { runsEtcd, storage }: NewHostFacts,
): ReplacementBlocker | undefined {
  const found = (key: string) => new RegExp(`^storage ${key} (.*)$`, 'm').exec(storage)?.[1];
  const unmounted = found('unmounted');
  const data = found('data');
  if (runsEtcd) return { cause: 'an etcd is running on the host', ...refusalAdvice.otherEtcdRuns({ node }) };
  if (found('end') === undefined)
    return { cause: "the host's disks cannot be inspected", ...refusalAdvice.identityLost({ node }) };
  if (unmounted !== undefined)
    return {
      cause: `${unmounted} is not mounted, and may hold the member's data or identity`,
      next: `on ${node}: mount ${shellQuote(unmounted)}; then: ${rerunCommand()}`,
    };
  if (data === undefined) return undefined;
  return {
    cause: `${data} contains etcd data`,
    next: `if this is the right host, on ${node}: ${moveDataAsideCommand(data)}\nthen: ${rerunCommand()}`,
  };
}

/** For the host of a removed node, if it has an agent that the coordinator cannot connect to. */
export function enrolledHostFailure(node: string, { status }: HostProbe): Failure | undefined {
  const identity = status.kind === 'known' ? status.identity : undefined;
  return (
    identity &&
    new Failure({
      exit: 'refused',
      what: `the host is enrolled as ${identity.node} in a cluster named ${identity.cluster}, but its agent is down or does not accept this coordinator`,
      next: `check the address; if this is the node's own host, start its agent and run ${coordinator()} member replace ${node}`,
    })
  );
}

/** A script must name the cluster, because an unattended run could otherwise take over a host by mistake. */
export function unconfirmedBlocker(cluster: string): ReplacementBlocker {
  return {
    cause: 'with --yes, replacing a lost host requires the cluster name',
    next: rerunCommand('--yes', '--confirm', shellQuote(cluster)),
  };
}
