import { expect, test } from 'vitest';
import { runChildProgram } from '../testing/child-program.js';
import { withOomScoreOfAtLeast } from './spawn-child.js';

// A negative score would need CAP_SYS_RESOURCE. The host tests check the real values.
test.each([
  [998, '999 998'],
  [1000, '1000 1000'],
])(
  'with a score of %i and a minimum of 999, a grandchild and the parent have %s',
  async (score, expected) => {
    const program = runChildProgram(`
    import { execSync } from 'node:child_process';
    import { readFileSync, writeFileSync } from 'node:fs';
    import { ${withOomScoreOfAtLeast.name} as raised } from './process/spawn-child.js';
    const file = '/proc/self/oom_score_adj';
    writeFileSync(file, '${score}');
    const inherited = raised(999, () => execSync('cat ' + file + '; true'));
    try {
      raised(999, () => execSync('false'));
    } catch {}
    console.log(Number(inherited), Number(readFileSync(file)));
  `);
    expect(await program.line()).toBe(expected);
  },
);
