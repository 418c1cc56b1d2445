import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { adviceForBlockedHealing, adviceStepTexts } from './advice.js';

it.each([undefined, 'noRetention'])(
  'full-quota advice quotes a key prefix so that the shell passes it unchanged to the data list command (cause %s)',
  (cause) => {
    const prefix = `/it's $(echo a) "b" \\x1b;*/`;
    const evidence = { prefix1: prefix, usage1: '1 MiB in 2 keys' };
    const next = adviceStepTexts(
      adviceForBlockedHealing({ rule: 'quotaFull', cause, evidence }, { node: 'etcd0' })!,
    );
    const [, argument] = next.find((line) => line.includes(' data list '))!.split(' data list ');
    expect(execFileSync('sh', ['-c', `printf '[%s]' ${argument}`], { encoding: 'utf8' })).toBe(`[${prefix}]`);
  },
);

it('advice for a full quota also suggests maintenance.emergencyRetention', () => {
  const evidence = { dataBytes: 16e6, prefix1: '/app/', usage1: '97.7 KiB in 1 key' };
  const next = adviceStepTexts(adviceForBlockedHealing({ rule: 'quotaFull', evidence }, { node: 'etcd0' })!);
  expect(next).toContainEqual(expect.stringMatching(/maintenance\.emergencyRetention.* apply -f /));
});

it.each([
  ['quotaFull', undefined],
  ['quotaFull', 'noRetention'],
  ['noSpace', undefined],
])(
  'advice for %s (cause %s) suggests data top before any prefix, whose size excludes history',
  (rule, cause) => {
    const evidence = { automatic: false, prefix1: '/idle/', usage1: '19.0 MiB in 50 keys' };
    const next = adviceStepTexts(adviceForBlockedHealing({ rule, cause, evidence }, { node: 'etcd0' })!);
    const [first, ...prefixes] = next.filter((line) => / data (top|list)/.test(line));
    expect(first).toMatch(/ data top$/);
    for (const line of prefixes) expect(line).toContain('not counting history');
  },
);
