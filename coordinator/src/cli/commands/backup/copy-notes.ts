/** Describes the agents that did not receive the current state. */
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { newerCopyAdvice } from '../../../base/advice/state-copies.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { AgentCopy } from '../../../operations/backup/state/send-copies.js';

export function missedCopyNotes(
  copies: readonly AgentCopy[],
  consequence = 'lacks the current state',
): string[] {
  const lines = copies.flatMap((copy) =>
    copy.kind === 'missed' ? [`warning: ${copy.nodeAddress.name} ${consequence}: ${copy.why}`] : [],
  );
  if (lines.length === 0) return [];
  return [
    ...lines,
    `the next change or the daily timer retries it; to retry now: ${coordinator()} backup state`,
  ];
}

export function newerCopyNotes(newer: Parameters<typeof newerCopyAdvice>[0]): OutputNote[] {
  if (newer.length === 0) return [];
  const { what, next } = newerCopyAdvice(newer);
  return [`warning: ${what}`, nextStep(next)];
}

export function copiesDocument(copies: readonly AgentCopy[]) {
  return copies.map((copy) => ({
    node: copy.nodeAddress.name,
    state: copy.kind,
    why: copy.kind === 'missed' ? copy.why : null,
  }));
}
