/**
 * Defines the commands and options of `etcd-agent`. This module is also used to generate the man page and shell
 * completions, so it must have no side effects and must load commands lazily.
 */
import { drainMsLimits, durationUnits, parseDuration } from '@etcd-agent/protocol/durations';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { DrainOptions } from './commands/drain/drain.js';
import { type ConfigKey, configKeys, flagName } from './host/config.js';
import { version } from './version.js';

const descriptions: Readonly<Record<ConfigKey, string>> = {
  listen: 'address and port to listen on for connections from the coordinator and other agents',
  stateDir: "directory for the agent's certificates, keys and member configuration",
  runDir: 'directory for runtime files that must not survive a reboot',
  serviceManager: 'how to run etcd: auto, systemd or process',
  etcdBinary: 'etcd binary to run; auto prefers a binary installed by the coordinator over /usr/bin/etcd',
  etcdConfigDir: 'directory for etcd.conf and the PEM files',
  etcdUser: "user to run etcd as; leave empty for the agent's user",
  s3CredentialProcess: "command that prints S3 credentials in AWS's credential_process format",
  logLevel: 'trace, debug, info, warn or error',
};

export const program = new Command('etcd-agent')
  .description('Manages etcd on this host: configuration, certificates, data directory and service.')
  .version(version, '-V, --version')
  .option('--config <file>', 'configuration file (default: /etc/etcd-agent/agent.yaml if it exists)')
  .showHelpAfterError('(run etcd-agent --help for usage)')
  .exitOverride();
for (const key of configKeys) program.addOption(new Option(`${flagName(key)} <value>`, descriptions[key]));

program
  .command('run')
  .description('run the agent in the foreground; etcd keeps running when the agent exits')
  .action(async () => (await import('./commands/run.js')).runDaemon(sources()));
program
  .command('enrol')
  .description('install a join token created by coordinator token NODE')
  .requiredOption('--token-file <file>', 'file containing the token, or - for standard input')
  .option(
    '--replace-coordinator',
    "hand this host's running member to a new coordinator, because the previous one is lost",
  )
  .action(async (options: { tokenFile: string; replaceCoordinator?: true }) =>
    (await import('./commands/enrol.js')).enrol(
      sources(),
      options.tokenFile,
      options.replaceCoordinator === true,
    ),
  );
program
  .command('status')
  .description('show the health of this member and its cluster, even if the agent is stopped')
  .option('-o, --output <format>', 'table or json', 'table')
  .action(async (options: { output: string }) =>
    (await import('./commands/status/status.js')).runStatus(sources(), options.output),
  );
program
  .command('drain')
  .description('wait until this host may go down, and keep the other hosts up meanwhile')
  .addOption(durationOption('--wait <duration>', 'how long to wait; 0 checks only once', parseWait))
  .addOption(
    durationOption('--for <duration>', 'when the drain expires if the host does not return', parseLength),
  )
  .option(
    '--allow-downtime',
    'accept that a cluster of one or two voters stops serving, or an old Patroni fails over',
  )
  .addOption(
    new Option('--end', 'end the drain without a reboot').conflicts(['wait', 'for', 'allowDowntime']),
  )
  .addOption(new Option('-o, --output <format>', 'output format').choices(['table', 'json']).default('table'))
  .addHelpText('after', '\nExample:\n  etcd-agent drain && reboot')
  .action(async (options: DrainOptions) =>
    (await import('./commands/drain/drain.js')).runDrain(sources(), options),
  );

function durationOption(flags: string, description: string, parse: (text: string) => number): Option {
  return new Option(flags, description).argParser(parse).default(30 * durationUnits.m, '30m');
}

function parseWait(text: string): number {
  const ms = text === '0' ? 0 : parseDuration(text);
  if (ms === undefined) throw new InvalidArgumentError('Expected a duration such as 90s, 30m or 2h.');
  return ms;
}

function parseLength(text: string): number {
  const ms = parseWait(text);
  if (ms < drainMsLimits.min || ms > drainMsLimits.max) throw new InvalidArgumentError('Expected 10s to 7d.');
  return ms;
}

function sources() {
  const { config, ...rest } = program.opts<{ config?: string } & Partial<Record<ConfigKey, string>>>();
  return { file: config, environment: process.env, flags: rest };
}
