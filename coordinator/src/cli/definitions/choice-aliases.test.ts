import { Command } from 'commander';
import { expect, it } from 'vitest';
import { definitions } from './index.js';
import { type CliParameter, declaredOptions } from './parameters.js';

function parseFor(parameter: CliParameter<unknown>, value: string): unknown {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => {} });
  for (const option of declaredOptions(parameter)) command.addOption(option);
  return parameter.read(command.parse(['--for', value], { from: 'user' }));
}

it.each(['kubernetes', 'kube-apiserver'])('template and certs client both accept --for %s', (value) => {
  expect(parseFor(definitions.template.options.application, value)).toBe('kubernetes');
  expect(parseFor(definitions['certs client'].options.program, value)).toBe('kube-apiserver');
});

it('an unknown --for is refused with the choices', () => {
  expect(() => parseFor(definitions['certs client'].options.program, 'constructor')).toThrow(
    'Allowed choices are kube-apiserver, patroni, prometheus',
  );
});
