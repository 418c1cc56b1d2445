/** Advice for a slow member, by the cause that its agent reports. */
import type { SlowCause, WaitCause, WaitRule } from '@etcd-agent/protocol';
import type { AdviceContext, AdviceEntry } from './advice-entry.js';
import { checkPortsAdvice } from './healing/network-advice.js';
import { coordinator } from './suggested-commands.js';

export const slowMemberSituations = {
  disk: 'slowDisk',
  cpu: 'slowCpu',
  network: 'slowNetwork',
  load: 'slowLoad',
  unknown: 'slowMember',
} as const satisfies Record<SlowCause, WaitRule | WaitCause>;

const topClients = () => `to find the busiest keys and clients: ${coordinator()} data top`;
const guide = (cause: SlowCause) => `for more checks and remedies, see docs/guides/slow.md#${cause}`;
const kernelLog = ({ node }: AdviceContext) =>
  `check the kernel log on ${node}: dmesg -T --level=err,warn | tail`;

export const slowMemberAdvice: Readonly<Record<(typeof slowMemberSituations)[SlowCause], AdviceEntry>> = {
  slowDisk: {
    cause: "the member's disk is busy, throttled or failing",
    next: (about) => [
      `check which processes wait for I/O on ${about.node}: ps -eo state,pid,comm | grep '^D'`,
      kernelLog(about),
      `check the volume's IOPS limit, or put the WAL on its own disk; see docs/guides/slow.md#disk`,
    ],
  },
  slowCpu: {
    cause: 'other processes or a CPU limit leave etcd too little CPU time',
    next: ({ node }) => [
      `check the busiest processes on ${node}: ps -eo pcpu,pid,comm --sort=-pcpu | head`,
      `check for a CPU limit on ${node}: systemctl show etcd -p CPUQuotaPerSecUSec -p CPUWeight`,
      guide('cpu'),
    ],
  },
  slowNetwork: {
    cause:
      'the network between the member and its peers is congested, lossy or too distant, or its peer port is blocked',
    next: ({ node }) => [
      checkPortsAdvice(),
      `check round trips and retransmissions on ${node}: ss -tinp | grep -A1 '"etcd"'`,
      `check for dropped packets on ${node}: ip -s link`,
      guide('network'),
    ],
  },
  slowLoad: {
    cause: 'clients send more requests or data than the member can handle',
    next: () => [topClients(), guide('load')],
  },
  slowMember: {
    cause: 'the member is slow, but its disk, CPU, network and load figures do not show why',
    next: (about) => [
      topClients(),
      `check for swapping on ${about.node}: cat /proc/pressure/memory`,
      kernelLog(about),
      guide('unknown'),
    ],
  },
};
