import { expect, expectTypeOf, it } from 'vitest';
import { commandUsageError } from '../../testing/named-commands.js';
import { commandTable, defineCommand, defineSubcommand } from '../definitions/define.js';
import { type CliOptions, definitions } from '../definitions/index.js';
import { program } from './program.js';

it('every example is a valid command line', () => {
  const wrong = Object.values(definitions)
    .flatMap((definition) => ('examples' in definition ? definition.examples : []))
    .map((example) => [example, commandUsageError(`${program.name()} ${example}`)])
    .filter(([, why]) => why !== undefined);
  expect(wrong).toEqual([]);
});

it("a handler's options have the names and types of the definition", () => {
  expectTypeOf<CliOptions<'compact'>>().toEqualTypeOf<
    Readonly<{ revision: string | undefined; keep: number; yes: boolean }>
  >();
});

it('an incomplete definition does not compile', () => {
  const complete = { summary: '', options: {}, examples: ['', ''] } as const;
  // @ts-expect-error The examples are missing.
  defineCommand({ group: 'Inspect', summary: '', options: {} });
  // @ts-expect-error The help group is missing.
  defineCommand(complete);
  // @ts-expect-error A top-level command needs a help group.
  commandTable({ lease: defineSubcommand(complete) });
  // @ts-expect-error The parent command is missing.
  commandTable({ 'lease list': defineSubcommand(complete) });
});
