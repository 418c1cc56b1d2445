/** Refusals on the way to an agent: its host, its certificate, its join token, its clock, and files that go over the link. */
import { runAgain, runAgainToResume } from '../again.js';
import { coordinator } from '../coordinator.js';
import type { About } from '../row.js';
import { stateRefusals } from './state.js';

const newIdentity = ({ node }: About) =>
  `${coordinator()} token ${node} > F, copy F to that host, then there: etcd-agent enrol --token-file F`;
const enrolAgain = (node: string, option = '') =>
  [
    `${coordinator()} token ${node}${option} > ${node}.token`,
    `copy ${node}.token to ${node}, then there: etcd-agent enrol --token-file ${node}.token`,
    `${coordinator()} bootstrap   # once every such host has its token`,
  ].join('\n');
const agentOf = ({ node }: About) => `on ${node}: systemctl status etcd-agent; then ${runAgain}`;

export const linkRefusals = {
  linkBroken: () => ({
    cause: 'the agent or its host went down, or the network between',
    next: runAgainToResume,
  }),
  agentPortClosed: (about: About) => ({
    cause: 'etcd-agent is not running there, or listens on another port',
    next: agentOf(about),
  }),
  agentNotReached: (about: About) => ({
    cause: 'the host is down, the address is wrong, or a firewall drops the port',
    next: agentOf(about),
  }),
  agentOlder: ({ node }: About) => ({
    cause: 'its agent may be older than this coordinator',
    next: `to upgrade it: ${coordinator()} install ${node} --package FILE`,
  }),
  notEnrolled: (about: About) => ({ next: newIdentity(about) }),
  tokenNotUsed: () => ({ next: `${coordinator()} bootstrap   # enrols it` }),
  tokenRefused: (about: About) => ({
    cause:
      'it has no join token, an older or expired one, or one of another node or cluster; its log says which',
    next: newIdentity(about),
  }),
  proofRefused: (about: About) => ({
    cause: 'a token of another node or cluster, a token used before, or a man in the middle',
    next: newIdentity(about),
  }),
  otherIdentity: (about: About) => ({
    cause: 'its identity was replaced, another node has its address, or something sits in between',
    next: newIdentity(about),
  }),
  otherAgentCa: (about: About) => ({
    cause:
      'the agent there is not enrolled (or no longer), belongs to another cluster, or something sits in between',
    next: newIdentity(about),
  }),
  enrolledByOtherState: () => ({
    cause: 'this coordinator state is not the one the agent was enrolled with',
    ...stateRefusals.otherState(),
  }),
  missedRotation: ({ node, unwanted }: { node: string; unwanted: readonly string[] }) => ({
    cause: 'its agent trusts only a CA that is no longer in use, so it must be enrolled again',
    next: enrolAgain(node, unwanted.includes(node) ? ' --replace' : ''),
  }),
  agentCaExpired: ({ node }: About) => ({
    cause: 'its copy of the agent CA has expired, so it must be enrolled again',
    next: enrolAgain(node),
  }),
  agentCertificateExpired: () => ({
    cause: 'it was not renewed in time, or the clock of this host is wrong',
    next: `${coordinator()} certs renew   # if date -u shows the correct time`,
  }),
  certificateNotOfNow: (about: About) => ({
    cause: 'the clock of this host is wrong, or was wrong when the certificate was issued',
    next: `compare date -u here and on ${about.node}; for a new certificate: ${newIdentity(about)}`,
  }),
  clockOff: ({ node }: About) => ({
    cause: 'by its clock they are not valid yet, or not any more',
    next: `on ${node}: chronyc makestep, or timedatectl set-ntp true; if the clock of this host is the wrong one: the same here`,
  }),
  portTaken: ({ node, port }: { node: string; port: number }) => ({
    cause: 'another program listens there, or something sits in between',
    next: `on ${node}: ss -ltnp sport = :${port}`,
  }),
  fileStandsStill: () => ({
    cause: 'another coordinator sends to that agent, or something removes what was sent',
    next: runAgain,
  }),
  fileAltered: () => ({ next: runAgain }),
};
