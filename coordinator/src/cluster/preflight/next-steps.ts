/**
 * Formats the suggested fixes for preflight problems. Nodes that need the same fix are grouped together. This module
 * has no side effects.
 */
import type { PreflightFinding } from './findings.js';

export function preflightNextSteps(findings: readonly PreflightFinding[]): string[] {
  const nodes = new Map<string, Set<string>>();
  const advised = findings.flatMap(({ node, check, next }) =>
    next === undefined ? [] : [{ node, check, next }],
  );
  for (const { node, check, next } of advised) {
    const text = next.includes('\n') ? `\n${next.replace(/^/gm, '  ')}` : ` ${next}`;
    const line = `${check}:${text}`;
    nodes.getOrInsert(line, new Set()).add(node);
  }
  return [...nodes].map(([line, names]) => `${[...names].join(', ')} ${line}`);
}
