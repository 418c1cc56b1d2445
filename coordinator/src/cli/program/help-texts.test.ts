import { expect, it } from 'vitest';
import { commandUsageError } from '../../testing/named-commands.js';
import { examples } from './help-texts.js';
import { program } from './whole-program.js';

it('every command has a help group, and every example is a valid command line', () => {
  expect(program.commands.filter((each) => each.helpGroup() === '').map((each) => each.name())).toEqual([]);
  const wrong = Object.values(examples)
    .flat()
    .map((example) => [example, commandUsageError(`${program.name()} ${example}`)])
    .filter(([, why]) => why !== undefined);
  expect(wrong).toEqual([]);
});
