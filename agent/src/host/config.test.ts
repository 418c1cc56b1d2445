import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  agentPaths,
  ConfigError,
  type ConfigSources,
  configKeys,
  envVariableName,
  flagName,
  listenHost,
  listenPort,
  loadConfig,
  readConfig,
} from './config.js';

let directory: string;
let file: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'agent-config-'));
  file = join(directory, 'agent.yaml');
});
afterEach(() => rmSync(directory, { recursive: true }));

function load(text: string, rest: Partial<Omit<ConfigSources, 'file'>> = {}) {
  writeFileSync(file, text);
  return loadConfig({ file, environment: {}, flags: {}, ...rest });
}

/** Formats each problem as `where: path message`. */
function problemsOf(act: () => unknown): string[] {
  try {
    act();
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.problems.map(({ where, path, message }) =>
      [where.replace(directory, ''), path, message].filter((part) => part !== '').join(': '),
    );
  }
  throw new Error('the configuration was accepted');
}

describe('the configuration', () => {
  it('does not quote an invalid credential command', () => {
    expect(() => load('s3CredentialProcess: env TOKEN=secret tool')).toThrow(
      /s3CredentialProcess must start with/,
    );
  });

  it('uses the documented defaults if the file is empty', () => {
    expect(load('')).toEqual({
      s3CredentialProcess: '',
      listen: '[::]:2400',
      stateDir: '/var/lib/etcd-agent',
      runDir: '/run/etcd-agent',
      serviceManager: 'auto',
      etcdBinary: 'auto',
      etcdConfigDir: '/etc/etcd',
      etcdUser: 'etcd',
      logLevel: 'info',
    });
  });

  it('prefers flags to the environment and the environment to the file, per key', () => {
    const text = 'stateDir: /file\nrunDir: /file\netcdConfigDir: /file\n';
    const environment = { ETCD_AGENT_RUN_DIR: '/environment', ETCD_AGENT_ETCD_CONFIG_DIR: '/environment' };
    const config = load(text, { environment, flags: { etcdConfigDir: '/flag' } });
    expect(config).toMatchObject({ stateDir: '/file', runDir: '/environment', etcdConfigDir: '/flag' });
  });

  it('prefers a flag to the file, and the file to the default of an unset flag', () => {
    expect(load('logLevel: debug\n', { flags: { logLevel: 'error' } }).logLevel).toBe('error');
    expect(load('logLevel: debug\n', { flags: { listen: '127.0.0.1:1' } }).logLevel).toBe('debug');
  });

  it('accepts warning for the log level warn', () => {
    expect(load('logLevel: warning\n').logLevel).toBe('warn');
    expect(load('', { environment: { ETCD_AGENT_LOG_LEVEL: 'warning' } }).logLevel).toBe('warn');
  });

  it('keeps the valid settings of an invalid file for diagnosis', () => {
    writeFileSync(file, 'stateDir: /state # moved\nlogLevel: [loud\nrunDir: /volatile\n');
    const { config, problems } = readConfig({ file, environment: {}, flags: {} });
    expect(config).toMatchObject({ stateDir: '/state', runDir: '/volatile', logLevel: 'info' });
    expect(problems).not.toEqual([]);
  });

  it('accepts an empty etcdUser from the file or the environment', () => {
    expect(load('etcdUser: ""\n').etcdUser).toBe('');
    expect(load('', { environment: { ETCD_AGENT_ETCD_USER: '' } }).etcdUser).toBe('');
  });

  it('accepts every key from the file, the environment or flags', () => {
    const values = {
      listen: '[::1]:2401',
      stateDir: '/a',
      runDir: '/b',
      serviceManager: 'process',
      etcdBinary: '/c',
      etcdConfigDir: '/d',
      etcdUser: 'other',
      s3CredentialProcess: '/e --role "a b"',
      logLevel: 'trace',
    } as const;
    const environment = Object.fromEntries(configKeys.map((key) => [envVariableName(key), values[key]]));
    const yaml = configKeys.map((key) => `${key}: ${JSON.stringify(values[key])}\n`).join('');
    expect(load(yaml)).toEqual(values);
    expect(load('', { environment })).toEqual(values);
    expect(load('', { flags: values })).toEqual(values);
  });

  it('maps each key to a unique environment variable and a flag', () => {
    expect(envVariableName('etcdConfigDir')).toBe('ETCD_AGENT_ETCD_CONFIG_DIR');
    expect(flagName('etcdConfigDir')).toBe('--etcd-config-dir');
    expect(new Set(configKeys.map(envVariableName)).size).toBe(configKeys.length);
  });
});

describe('an invalid configuration', () => {
  it('reports all problems from all sources at once, each with its location', () => {
    const text = 'stateDir: relative\nlogLevl: debug\nrunDir: 5\n';
    const environment = { ETCD_AGENT_LOG_LEVEL: 'loud', ETCD_AGENT_STATEDIR: '/x' };
    const problems = problemsOf(() =>
      load(text, { environment, flags: { listen: 'localhost', serviceManager: 'upstart' } }),
    );
    expect(problems.map((problem) => problem.split(': ').slice(0, 2).join(': ')).sort()).toEqual([
      '/agent.yaml:1: stateDir',
      '/agent.yaml:2: logLevl',
      '/agent.yaml:3: runDir',
      'environment ETCD_AGENT_LOG_LEVEL: "loud" must be one of trace, debug, info, warn, error',
      'environment ETCD_AGENT_STATEDIR: is not a known setting',
      'flag --listen: "localhost" must be ADDRESS:PORT, such as 0.0.0.0:2400',
      'flag --service-manager: "upstart" Invalid option',
    ]);
  });

  it('reports an invalid value even if a flag overrides it', () => {
    expect(problemsOf(() => load('logLevel: loud\n', { flags: { logLevel: 'info' } }))).toHaveLength(1);
    const environment = { ETCD_AGENT_LOG_LEVEL: 'loud' };
    expect(problemsOf(() => load('', { environment, flags: { logLevel: 'info' } }))).toHaveLength(1);
  });

  it('throws an error that names the file, line and key', () => {
    expect(() => load('nonsense: 1\n')).toThrow(/agent\.yaml:1: nonsense is not a known key/);
  });

  it.each([
    'localhost:2400',
    '0.0.0.0',
    '0.0.0.0:',
    '0.0.0.0:0',
    '0.0.0.0:65536',
    '0.0.0.0:100000',
    '0.0.0.0:http',
    ':2400',
    '::1:2400',
    '1.2.3:2400',
    '0.0.0.0:2400 ',
    'https://0.0.0.0:2400',
  ])('reports the invalid listen address %j', (listen) => {
    expect(problemsOf(() => load('', { flags: { listen } }))).toEqual([
      expect.stringMatching(/^flag --listen: .*(must be ADDRESS:PORT|1 and 65535)/),
    ]);
  });

  it.each(['/var/../etc', 'etcd', '/with space', '/quo"te', '/per%cent', '/'])(
    'reports the invalid path %j',
    (path) => {
      expect(problemsOf(() => load(`stateDir: ${JSON.stringify(path)}\n`))).toEqual([
        expect.stringMatching(/^\/agent\.yaml:1: stateDir: .*\bpath\b/),
      ]);
    },
  );

  it.each(['etcd user', 'ETCD', '-etcd', 'a'.repeat(33), '../etcd'])(
    'reports the invalid user name %j',
    (etcdUser) => {
      expect(problemsOf(() => load('', { flags: { etcdUser } }))).toEqual([
        expect.stringMatching(/^flag --etcd-user: /),
      ]);
    },
  );

  it('reports malformed YAML with its location', () => {
    expect(problemsOf(() => load('listen: "0.0.0.0:2400\n'))[0]).toMatch(/^\/agent\.yaml:\d+: /);
    expect(problemsOf(() => load('- a\n- b\n'))[0]).toMatch(/^\/agent\.yaml/);
    expect(problemsOf(() => load('logLevel: info\nlogLevel: debug\n'))[0]).toMatch(/^\/agent\.yaml:2/);
  });
});

describe('the configuration file', () => {
  const missing = () => join(directory, 'missing.yaml');

  it('must exist if a flag specifies it', () => {
    expect(problemsOf(() => loadConfig({ file: missing(), environment: {}, flags: {} }))).toEqual([
      '/missing.yaml: cannot be read (ENOENT)',
    ]);
  });

  it('must exist if the environment specifies it', () => {
    const environment = { ETCD_AGENT_CONFIG: missing() };
    expect(problemsOf(() => loadConfig({ file: undefined, environment, flags: {} }))).toEqual([
      '/missing.yaml: cannot be read (ENOENT)',
    ]);
  });

  it('specified by a flag takes precedence over the one in the environment', () => {
    expect(load('logLevel: warn\n', { environment: { ETCD_AGENT_CONFIG: missing() } }).logLevel).toBe('warn');
  });

  it('is reported as missing together with other problems', () => {
    const flags = { listen: 'nowhere' };
    expect(problemsOf(() => loadConfig({ file: missing(), environment: {}, flags }))).toHaveLength(2);
  });

  it('is reported as unreadable if it is a directory', () => {
    expect(problemsOf(() => loadConfig({ file: directory, environment: {}, flags: {} }))).toEqual([
      'cannot be read (EISDIR)',
    ]);
  });
});

describe('the environment', () => {
  it('may contain variables for tests and other programs', () => {
    const environment = { ETCD_AGENT_TEST_SEED: '1', ETCD_NAME: 'x', ETCDCTL_API: '3', PATH: '/bin' };
    expect(load('', { environment }).logLevel).toBe('info');
  });

  it('is rejected if it contains a misspelled variable, even an empty one', () => {
    expect(problemsOf(() => load('', { environment: { ETCD_AGENT_LISTN: '' } }))).toEqual([
      'environment ETCD_AGENT_LISTN: is not a known setting',
    ]);
  });
});

describe('derived settings', () => {
  it('splits a listen address into host and port', () => {
    expect([listenHost('0.0.0.0:2400'), listenPort('0.0.0.0:2400')]).toEqual(['0.0.0.0', 2400]);
    expect([listenHost('[fd00::1]:1'), listenPort('[fd00::1]:1')]).toEqual(['fd00::1', 1]);
  });

  it('places every path in a configured directory, without duplicates', () => {
    const paths = agentPaths(load('stateDir: /s\nrunDir: /r\netcdConfigDir: /e\n'));
    for (const path of Object.values(paths)) expect(path).toMatch(/^\/[sre](\/[a-z0-9.-]+)?$/);
    expect(new Set(Object.values(paths)).size).toBe(Object.values(paths).length);
  });
});
