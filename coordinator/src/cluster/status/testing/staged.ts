/** Common states of a node, and short forms of their diagnosis. */
import { actionTexts, healingPolicySchema } from '@etcd-agent/protocol';
import { type StagedNode, statusFactsOf, waitOf } from '../../../testing/status-facts.js';
import { type Diagnosis, diagnose } from '../diagnose.js';

export type Staged = Record<string, StagedNode>;
export const diagnosisOf = (...args: Parameters<typeof statusFactsOf>): Diagnosis =>
  diagnose(statusFactsOf(...args));
export const listOf = (...args: Parameters<typeof statusFactsOf>): string[] =>
  diagnosisOf(...args).problems.map(({ id, nodes }) => [id, ...nodes].join(' '));
export const stepsOf = (...args: Parameters<typeof statusFactsOf>): string =>
  actionTexts(diagnosisOf(...args).problems[0]!).join('\n');
export const everyNode = (node: StagedNode): Staged => ({ n0: node, n1: node, n2: node });

export const failed = (...names: string[]): StagedNode => ({
  etcd: 'silent',
  waits: names.map((name) => waitOf(name)),
});
export const survivor: StagedNode = { etcd: 'unhealthy', waits: [waitOf('quorumLost')] };
export const lost: StagedNode = { etcd: 'silent', failure: 'timeout' };
export const wiped = failed('rejoinDataGone/quorum', 'quorumLost');
export const watch = { policy: healingPolicySchema.parse({ mode: 'watch' }) };
export const paused = {
  pause: { until: '2026-01-01T01:00:00.000Z', reason: 'disk swap', by: 'root@admin1' },
};
export const withoutN2: Staged = { n0: { misses: ['n2'] }, n1: { misses: ['n2'] } };
export const twoLost: Staged = { n0: { ...survivor, misses: ['n1', 'n2'] }, n1: lost, n2: lost };
