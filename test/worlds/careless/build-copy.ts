/** Copies the built programs and removes safeguards from the copy. The product itself has no switch for them. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface Stub {
  readonly program: 'agent' | 'coordinator';
  readonly name: string;
  readonly returns: string;
}

export const safeguardStubs: Readonly<Record<string, readonly Stub[]>> = {
  rehearsal: [{ program: 'coordinator', name: 'rehearseTopology', returns: '[]' }],
  rollback: [
    { program: 'agent', name: 'planRollback', returns: 'undefined' },
    { program: 'coordinator', name: 'rollBackMemberUpdate', returns: 'undefined' },
  ],
};

export function copyBuild(checkout: string, target: string, without: readonly string[]): void {
  const parts = ['agent', 'coordinator'].flatMap((program) =>
    ['bin', 'bundle', 'proto', 'package.json'].map((part) => join(program, part)),
  );
  for (const part of [...parts, 'package.json', 'scripts/setup'])
    cpSync(join(checkout, part), join(target, part), { recursive: true });
  // The launcher lists this directory before it accepts a bundle.
  mkdirSync(join(target, 'packages'));
  for (const { program, name, returns } of without.flatMap((safeguard) => safeguardStubs[safeguard]!)) {
    const file = join(target, program, 'bundle', 'main.cjs');
    const source = readFileSync(file, 'utf8');
    // The bundler appends a number to a name that is in use.
    const declaration = new RegExp(`^(async )?function (${name}\\d*)\\(`, 'gm');
    const count = source.match(declaration)?.length ?? 0;
    if (count !== 1)
      throw new Error(`expected one function ${name} in the ${program} bundle, found ${count}`);
    writeFileSync(
      file,
      source.replace(declaration, `$1function $2() { return ${returns}; }\n$1function $2Unused(`),
    );
  }
}
