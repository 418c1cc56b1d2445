/** Describes the agents that did not receive the current state. */

import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { newerCopyAdvice } from '../../../base/advice/state-copies.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { AgentCopy } from '../../../operations/backup/state/send-copies.js';

export function missedCopyNotes(copies: readonly AgentCopy[]): string[] {
  const missed = describeMissedCopies(copies, 'lacks the current state');
  return missed.length === 0 ? [] : [...missed.map((text) => warning('retried', text)), retryCopiesNote()];
}

export function describeMissedCopies(copies: readonly AgentCopy[], consequence: string): string[] {
  return copies.flatMap((copy) =>
    copy.kind === 'missed' ? `${copy.nodeAddress.name} ${consequence}: ${copy.why}` : [],
  );
}

export function retryCopiesNote(): string {
  return `the next change or the daily timer retries it; to retry now: ${coordinator()} backup state`;
}

export function newerCopyNotes(newer: Parameters<typeof newerCopyAdvice>[0]): OutputNote[] {
  if (newer.length === 0) return [];
  const { what, next } = newerCopyAdvice(newer);
  return [warning('existing', what), nextStep(next)];
}

export function copiesDocument(copies: readonly AgentCopy[]) {
  return copies.map((copy) => ({
    node: copy.nodeAddress.name,
    state: copy.kind,
    why: copy.kind === 'missed' ? copy.why : null,
  }));
}
