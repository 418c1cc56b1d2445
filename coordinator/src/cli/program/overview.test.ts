import { expect, it } from 'vitest';
import { commandHandlers } from './handlers.js';
import { program } from './program.js';

function helpFor(...args: string[]): string {
  let text = '';
  for (const command of [program, ...program.commands.flatMap(({ commands }) => commands)])
    command.configureOutput({
      writeOut: (more) => {
        text += more;
      },
    });
  expect(() => program.parse(args, { from: 'user' })).toThrow(expect.objectContaining({ exitCode: 0 }));
  return text;
}

it('--help names every top-level command, and fits 80 by 24 characters with the prompt', () => {
  const lines = helpFor('--help').split('\n');
  expect(lines.length).toBeLessThanOrEqual(24);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  const names = lines.flatMap((line) => (/^ {2}(\S+) {2}/.exec(line)?.[1] ?? line).trim().split(/, ?/));
  expect(names).toEqual(expect.arrayContaining(program.commands.map((each) => each.name())));
});

it.each(['help', '--help'])(
  '%s --all lists every command and subcommand, the options and the exit codes',
  (word) => {
    const text = helpFor(word, '--all');
    expect(Object.keys(commandHandlers).filter((name) => !text.includes(`\n  ${name}  `))).toEqual([]);
    expect(text).toMatch(/--state <dir>[\s\S]*Exit codes: 0 ok/);
  },
);

it('help shows the options of a subcommand', () => {
  expect(helpFor('help', 'data', 'restore')).toContain('--until');
});
