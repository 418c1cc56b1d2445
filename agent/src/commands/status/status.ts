/**
 * `etcd-agent status` explains this node from its files and from etcd itself, so it needs no running agent. It changes
 * nothing. The exit code says whether the agent's configuration and state are readable, not whether etcd is healthy.
 */

import { escapeControlCharacters } from '@etcd-agent/protocol';
import { ConfigError, type ConfigSources, readConfig } from '../../host/config.js';
import { statusDocument } from './document.js';
import { observeStatus } from './observe.js';
import { readState } from './read-state.js';
import { statusTable } from './table.js';

export async function runStatus(sources: ConfigSources, output: string): Promise<void> {
  if (output !== 'table' && output !== 'json') {
    const message = `error: --output ${output}: must be table or json`;
    process.stderr.write(`${message}\n`);
    // Mimic an error from Commander (the CLI parser) so that the caller treats it as a usage error and does not print
    // the message again.
    throw Object.assign(new Error(message), {
      code: 'commander.output',
      exitCode: 2,
    });
  }
  const { config, problems } = readConfig(sources);
  const configError = problems.length === 0 ? undefined : new ConfigError(problems);
  const state = await readState(config).catch((error: unknown) => {
    throw configError ?? error;
  });
  const document = statusDocument(await observeStatus({ config, problems }, state, sources.environment));
  const text = output === 'json' ? `${JSON.stringify(document, null, 2)}\n` : statusTable(document);
  process.stdout.write(escapeControlCharacters(text));
  const failure = configError ?? state.errors[0];
  if (failure !== undefined) throw failure;
}
