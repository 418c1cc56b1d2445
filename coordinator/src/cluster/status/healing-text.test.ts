import { expect, it } from 'vitest';
import { repairProgressText } from './healing-text.js';

it.each([
  [{ stage: 'removing' }, 'removing 8e9e for 12s'],
  [{ stage: 'adding' }, 'adding (replaces 8e9e) for 12s'],
  [{ stage: 'joining', newMemberId: '1408' }, 'joining 8e9e -> 1408 for 12s'],
])('the repair %j names the member that its stage acts on', (repair, text) => {
  const started = { id: '1', rule: 'replace', oldMemberId: '8e9e', startedAt: new Date(0).toISOString() };
  expect(repairProgressText({ ...started, ...repair }, new Date(12_000))).toBe(text);
});
