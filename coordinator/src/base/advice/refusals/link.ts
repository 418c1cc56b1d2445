/** Advice for agent connection errors involving the host, certificates, join tokens, clocks or file transfers. */

import { coordinator } from '../coordinator.js';
import { runAgain, runAgainToResume } from '../retry.js';
import type { AdviceContext } from '../row.js';
import { stateRefusals } from './state.js';

const newIdentity = ({ node }: AdviceContext) =>
  `${coordinator()} token ${node} > F, copy the file F to the host, then run on that host: etcd-agent enrol --token-file F`;
const enrolAgain = (node: string, option = '') =>
  [
    `${coordinator()} token ${node}${option} > ${node}.token`,
    `copy ${node}.token to ${node}, then run on that host: etcd-agent enrol --token-file ${node}.token`,
    `${coordinator()} bootstrap   # once every affected host has its token`,
  ].join('\n');
const agentOf = ({ node }: AdviceContext) => `on ${node}: systemctl status etcd-agent; then ${runAgain}`;

export const linkRefusals = {
  linkBroken: () => ({
    cause: 'the agent, its host or the network went down, or the agent is hung',
    next: runAgainToResume,
  }),
  agentSlow: ({ node, leaveOut }: { node: string; leaveOut?: string | undefined }) => ({
    cause: 'the host is up, but its CPU or disk is overloaded, or etcd-agent is hung',
    next: `on ${node}: systemctl status etcd-agent; vmstat 1 5; then ${runAgain}${leaveOut === undefined ? '' : `\nif the agent does not recover, continue without it: ${leaveOut} ${node}`}`,
  }),
  agentPortClosed: (about: AdviceContext) => ({
    cause: 'etcd-agent is not running on the host, or is listening on a different port',
    next: agentOf(about),
  }),
  agentNotReached: (about: AdviceContext) => ({
    cause: 'the host is down, the address is wrong, or a firewall is blocking the port',
    next: agentOf(about),
  }),
  agentNameUnresolved: ({ name }: { readonly name: string }) => ({
    cause: 'the name is misspelled, its DNS record is missing, or the DNS server is down',
    next: `getent ahosts ${name}   # then correct the DNS record, or the address in the topology file`,
  }),
  agentOlder: ({ node }: AdviceContext) => ({
    cause: "the node's agent may be older than this coordinator",
    next: `to upgrade the agent: ${coordinator()} install ${node} --package FILE`,
  }),
  notEnrolled: (about: AdviceContext) => ({ next: newIdentity(about) }),
  tokenNotUsed: () => ({ next: `${coordinator()} bootstrap   # enrols the node` }),
  tokenRefused: (about: AdviceContext) => ({
    cause:
      "the agent's join token is missing, superseded, expired, or for another node or cluster; see the agent log",
    next: newIdentity(about),
  }),
  proofRefused: (about: AdviceContext) => ({
    cause:
      'the token is for another node or cluster, it was already used, or the connection is being intercepted',
    next: newIdentity(about),
  }),
  otherIdentity: (about: AdviceContext) => ({
    cause:
      "the agent's identity was replaced, another node has its address, or the connection is being intercepted",
    next: newIdentity(about),
  }),
  otherAgentCa: (about: AdviceContext) => ({
    cause: 'the agent is not enrolled, it belongs to another cluster, or the connection is being intercepted',
    next: newIdentity(about),
  }),
  enrolledByOtherState: () => ({
    cause: 'the agent was enrolled from a different state directory',
    ...stateRefusals.otherState(),
  }),
  missedRotation: ({ node, unwanted }: { node: string; unwanted: readonly string[] }) => ({
    cause: 'the agent only trusts a CA that is no longer in use, so the node must be enrolled again',
    next: enrolAgain(node, unwanted.includes(node) ? ' --replace' : ''),
  }),
  agentCaExpired: ({ node }: AdviceContext) => ({
    cause: "the node's copy of the agent CA certificate has expired, so the node must be enrolled again",
    next: enrolAgain(node),
  }),
  agentCertificateExpired: () => ({
    cause: 'the certificate was not renewed in time, or the local clock is wrong',
    next: `${coordinator()} certs renew   # if date -u shows the correct time`,
  }),
  certificateNotOfNow: (about: AdviceContext) => ({
    cause: 'the local clock is wrong, or was wrong when the certificate was issued',
    next: `compare the output of date -u on this host and on ${about.node}; for a new certificate: ${newIdentity(about)}`,
  }),
  clockOff: ({ node }: AdviceContext) => ({
    cause: "according to the node's clock, certificates and tokens are expired or not yet valid",
    next: `on ${node}: chronyc makestep, or timedatectl set-ntp true; if the local clock is wrong, run that here instead`,
  }),
  portTaken: ({ node, port }: { node: string; port: number }) => ({
    cause: 'another program is listening on that port, or the connection is being intercepted',
    next: `on ${node}: ss -ltnp sport = :${port}`,
  }),
  fileStandsStill: () => ({
    cause: 'another coordinator is uploading to that agent, or another process is deleting the upload',
    next: runAgain,
  }),
  fileAltered: () => ({ next: runAgain }),
};
