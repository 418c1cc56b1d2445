/**
 * Which test files `npm test` runs, and which `npm run test:all`: each file belongs to one of the two. People wait for `npm test`. A new
 * file is in it where it only computes, and in `test:all` where it starts real etcds or boots hosts; here are the exceptions, by the
 * projects of vitest.config.ts. `test/unit/runs.test.ts` proves that no file is left out, and `docs/dev/CLAIMS.md` says what each shows.
 */

/** `test`: `npm test`. `all`: `npm run test:all`, which runs what leaves the other one. */
export type Run = 'test' | 'all';

interface Rule {
  /** Where a file belongs that is not named here. */
  readonly usual: Run;
  /** These belong to the other one. */
  readonly except: readonly string[];
}

export const rules = {
  unit: {
    usual: 'test',
    except: [
      // New RSA keys of 4096 bits, made by cfssl and by us.
      'packages/pki/src/interop-rsa.test.ts',
      // Every step of repairs and restores is struck.
      'test/worlds/simulated/every-step.test.ts',
      'test/worlds/simulated/operation-steps.test.ts',
    ],
  },
  simulated: {
    usual: 'test',
    except: [
      'test/worlds/simulated/random-seeds.test.ts',
      'test/worlds/simulated/scenarios-without-learners.test.ts',
      'test/worlds/simulated/planted-bugs.test.ts',
    ],
  },
  integration: {
    usual: 'all',
    except: [
      'test/integration/newest-version.test.ts',
      // No etcd in them: what they do must be over in a second.
      'packages/platform/src/files/file-lock.test.ts',
      'packages/platform/src/link/link.test.ts',
      'packages/platform/src/supervisor/services-process.test.ts',
    ],
  },
  'integration-waiting': { usual: 'all', except: [] },
  timed: { usual: 'all', except: [] },
  hosts: { usual: 'all', except: ['test/hosts/healing.test.ts'] },
} as const satisfies Record<string, Rule>;

export interface Patterns {
  readonly include: string[];
  readonly exclude: string[];
}

/** The files of a project that a run has; all of them where no run is named, as when a person chooses files. */
export function filesOf(project: keyof typeof rules, { include, exclude }: Patterns, run?: Run): Patterns {
  const { usual, except }: Rule = rules[project];
  if (run === undefined) return { include, exclude };
  return run === usual ? { include, exclude: [...exclude, ...except] } : { include: [...except], exclude };
}
