import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { configKeys, configSchema } from '../agent/dist/host/config.js';
import { definitions } from '../coordinator/dist/cli/definitions/index.js';
import {
  isAddressChange,
  isInstallSourceChange,
  needsRestart,
  unsupportedChanges,
} from '../coordinator/dist/store/topology/changes/change-rules.js';
import { topologyJsonSchema } from '../coordinator/dist/store/topology/schema/schema.js';
import { root } from '../scripts/setup/paths.mjs';
import { commandsOf, flattened } from './commands.mjs';
import { commandsPage } from './commands-page.mjs';
import { completions } from './completion.mjs';
import { installedDocs } from './installed-docs.mjs';
import { copyrightFile, licencesOf } from './licences.mjs';
import { manualPage } from './manual.mjs';
import { packages } from './packages.mjs';
import { addRunpath } from './runpath.mjs';
import { scriptsOf } from './scripts.mjs';
import { topologyPage } from './topology-page.mjs';

const [agent, coordinator] = packages;
const work = mkdtempSync(join(tmpdir(), 'etcd-agent-packaging-'));
afterAll(() => rmSync(work, { recursive: true, force: true }));

function library(name, files) {
  const folder = mkdtempSync(join(work, `${name}-`));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name, version: '1.0.0', license: 'MIT' }));
  for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
  return folder;
}

describe('licenses', () => {
  test('a library without a license text fails packaging and is named in the error', () => {
    const folders = [
      library('good', { 'LICENSE.md': 'may be used' }),
      library('bad', { 'README.md': 'MIT' }),
    ];
    expect(() => licencesOf(folders)).toThrow(
      expect.objectContaining({ facts: expect.objectContaining({ where: 'bad 1.0.0' }) }),
    );
  });

  test("the copyright file contains every license text, including the runtime's", () => {
    const libraries = licencesOf([library('left', { LICENCE: 'Copyright (c) 2020 Left\n\nuse it' })]);
    const text = copyrightFile({
      folder: '/usr/lib/x',
      libraries,
      node: { version: '26', text: 'of Node\n\nand V8' },
      libatomicVersion: '12.2.0-14+deb12u1',
    });
    expect(text).toContain(
      'Comment: left 1.0.0\nCopyright: Copyright (c) 2020 Left\nLicense: MIT (left)\n Copyright (c) 2020 Left\n .\n use it\n',
    );
    expect(text).toContain(' of Node\n .\n and V8\n');
    expect(text).toMatch(/gcc-12\/12\.2\.0-14%2Bdeb12u1\/\n.*\n GCC RUNTIME LIBRARY EXCEPTION\n/s);
  });
});

describe("the runtime's runpath", () => {
  test('a program with the runpath loads a library from ../lib, even with an empty environment', () => {
    const folder = mkdtempSync(join(work, 'runpath-'));
    for (const name of ['bin', 'lib']) mkdirSync(join(folder, name));
    const [libc] = /\/\S+\/libc(\.so\.6|-[\d.]+\.so)/.exec(readFileSync('/proc/self/maps', 'utf8'));
    copyFileSync(libc, join(folder, 'lib', 'libc.so.6'));
    const program = join(folder, 'bin', 'cat');
    writeFileSync(program, addRunpath(readFileSync('/bin/cat')), { mode: 0o755 });

    const maps = execFileSync(program, ['/proc/self/maps'], { env: {}, encoding: 'utf8' });
    expect(maps).toContain(join(folder, 'lib', 'libc.so.6'));
  });

  test('a program without the unused string is rejected', () => {
    expect(() => addRunpath(addRunpath(readFileSync('/bin/cat')))).toThrow('no symbol __gmon_start__');
  });
});

describe('the installed manual', () => {
  const pages = new Map(installedDocs(root).map(({ path, contents }) => [path, contents]));

  test('links only to files that are installed', () => {
    const links = [...pages].flatMap(([page, text]) =>
      [...text.matchAll(/(?:\]\(|src=")(?!https?:)([^)#"\s]+)/g)].map(([, path]) => ({ page, path })),
    );
    expect(links.length).toBeGreaterThan(300);
    expect(links.filter(({ page, path }) => !pages.has(join(dirname(page), path)))).toEqual([]);
  });

  test("redirects the links to and from the changelog, and names a developers' page instead of linking to it", () => {
    const checkout = mkdtempSync(join(work, 'checkout-'));
    const sources = {
      'CHANGELOG.md': '[a](docs/guides/a.md#top) [b](#local) [c](https://example.org/c.md)',
      'docs/guides/a.md': '[changes](../../CHANGELOG.md) [tests](../dev/testing.md#jobs)',
      'docs/dev/testing.md': '',
    };
    for (const [path, text] of Object.entries(sources)) {
      mkdirSync(dirname(join(checkout, path)), { recursive: true });
      writeFileSync(join(checkout, path), text);
    }
    expect(installedDocs(checkout)).toEqual([
      {
        path: 'guides/a.md',
        contents: '[changes](../CHANGELOG.md) tests (`docs/dev/testing.md#jobs` in the source tree)',
      },
      { path: 'CHANGELOG.md', contents: '[a](guides/a.md#top) [b](#local) [c](https://example.org/c.md)' },
    ]);
  });
});

test('a command with subcommands has its own manual page section only if it is runnable itself', async () => {
  const page = manualPage(await commandsOf('coordinator'), {
    ...coordinator.manual,
    version: '1',
    seconds: 0,
  });
  for (const title of ['coordinator restore [file]', 'coordinator quota', 'coordinator restore undo'])
    expect(page).toContain(`.SS "${title}"`);
  expect(page).not.toContain('.SS "coordinator member"');
});

test('docs/reference/commands.md matches the CLI and has examples for every command', async () => {
  const commands = await commandsOf('coordinator');
  const running = flattened(commands).filter(({ runs }) => runs);
  const examples = Object.fromEntries(
    Object.entries(definitions).flatMap(([name, { examples }]) => (examples ? [[name, examples]] : [])),
  );
  expect(running.map(({ path }) => path.slice(1).join(' ')).sort()).toEqual(Object.keys(examples).sort());
  const page = commandsPage(commands, examples, coordinator.manual.exitCodes);
  await expect(page).toMatchFileSnapshot('../docs/reference/commands.md');
});

/** But for names in certificates, and the port of the agent. */
const movesEtcd = (key) => isAddressChange({ path: key }) && !/(dns|ips|agentPort|agent\.port)$/.test(key);

test('docs/reference/topology.md lists every schema key and how to change it', async () => {
  const later = (key) => {
    if (isInstallSourceChange({ path: key })) return 'upgrade';
    if (needsRestart({ path: key }) || movesEtcd(key)) return 'restart';
    return unsupportedChanges([{ path: key }], 'running').length === 0 ? 'yes' : 'no';
  };
  const page = topologyPage(topologyJsonSchema(), later);
  await expect(page).toMatchFileSnapshot('../docs/reference/topology.md');
});

test('agent.yaml names every setting with its default, commented out', () => {
  const text = readFileSync(new URL('etcd-agent/agent.yaml', import.meta.url), 'utf8');
  const settings = [...text.matchAll(/^#(\w+): (.*)$/gm)].map(([, key, value]) => [
    key,
    value.replace(/^"(.*)"$/, '$1'),
  ]);
  const defaults = configSchema.parse({});
  expect(settings).toEqual(configKeys.map((key) => [key, String(defaults[key])]));
  // Whatever is not commented out would hold against the environment's defaults for ever.
  expect(text.split('\n').filter((line) => line !== '' && !line.startsWith('#'))).toEqual([]);
});

describe.each(packages)('$command', ({ program, command, manual }) => {
  test('the manual page lists every command and flag', async () => {
    const commands = await commandsOf(program);
    const page = manualPage(commands, { ...manual, version: '1.2.3', seconds: 86_400 });
    expect(page).toMatch(new RegExp(`^\\.TH ${command.toUpperCase()} ${manual.section} "1970-01-02"`));
    const plain = page.replaceAll('\\-', '-');
    const runs = flattened(commands).filter((each) => each.runs);
    expect(runs.length).toBeGreaterThan(2);
    for (const each of runs) {
      expect(plain).toContain(`.SS "${[...each.path, each.args].filter(Boolean).join(' ')}"`);
      for (const { flags, long } of each.flags) if (long !== '--help') expect(plain).toContain(`.B ${flags}`);
    }
  });

  test('the shell completions cover every command and flag', async () => {
    const commands = await commandsOf(program);
    const { bash, zsh, fish } = completions(commands);
    for (const each of flattened(commands).slice(1)) {
      const at = each.path
        .slice(1)
        .map((name) => ` ${name}`)
        .join('');
      for (const text of [bash, zsh, fish]) expect(text).toContain(`'${at}'`);
      for (const { long } of each.flags) {
        expect(bash).toContain(long);
        expect(zsh).toContain(`'${long}:`);
        expect(fish).toContain(`-l ${long.slice(2)} `);
      }
    }
  });
});

describe('maintainer scripts', () => {
  const scripts = packages.flatMap((product) =>
    ['deb', 'rpm'].flatMap((format) =>
      Object.entries(scriptsOf(product, format)).map(([name, text]) => ({
        of: product.name,
        format,
        name,
        text,
      })),
    ),
  );

  test.each(scripts)(
    '$of $format $name: starts only the certificate renewal timer and never acts on etcd',
    ({ text }) => {
      expect(text).not.toMatch(/^@/m);
      const calls = text
        .split('\n')
        .filter((line) => /^\s*(?:if )?.*\bsystemctl\b/.test(line) && !/^\s*(#|echo)/.test(line));
      for (const call of calls) {
        expect(call).toMatch(
          /systemctl (daemon-reload|try-restart etcd-agent\.service|stop etcd-agent\.service|-q disable etcd-agent\.service|-q is-active etcd\.service|is-active etcd-agent\.service|-q is-enabled etcd-agent\.service|(start|stop) etcd-coordinator-certs\.timer)/,
        );
      }
    },
  );

  test.each(scripts)('$of $format $name: deletes no etcd data and no CA', ({ of, text }) => {
    const removals = text.split('\n').filter((line) => /\brm\b/.test(line) && !/^\s*(#|echo)/.test(line));
    for (const line of removals) expect(line).not.toMatch(/ ["/]/);
    if (removals.length > 0) {
      expect(of).toBe('etcd-agent');
      expect(text).toContain('for directory in /var/lib/etcd-agent /etc/etcd-agent; do');
    }
  });
});

/** Runs a script as dpkg and rpm do, with other paths, and with programs put before those of this machine. */
function run(text, args, programs = {}) {
  const bin = mkdtempSync(join(work, 'bin-'));
  for (const [name, lines] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${lines}\n`, { mode: 0o755 });
  const { status, stdout, stderr } = spawnSync('/bin/sh', ['-s', '--', ...args], {
    input: text,
    encoding: 'utf8',
    env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` },
  });
  expect(status, stderr).toBe(0);
  return stdout + stderr;
}

describe('the postinst hint to enable the agent', () => {
  const hint = 'nothing was enabled or started. Next: systemctl enable --now etcd-agent';

  /** What the postinst prints on a host whose systemd says this of the agent. */
  function configured(former, { state = 'inactive', enabled = false, booted = true, starts = true } = {}) {
    const systemd = mkdtempSync(join(work, 'systemd-'));
    const text = scriptsOf(agent, 'deb').postinst;
    const at = booted ? systemd : join(systemd, 'none');
    return run(text.replace('/run/systemd/system', at), ['configure', former], {
      'systemd-sysusers': ':',
      'systemd-tmpfiles': ':',
      systemctl: `case $* in
        'is-active etcd-agent.service') echo ${state}; test ${state} = active ;;
        '-q is-enabled etcd-agent.service') ${enabled} ;;
        'try-restart etcd-agent.service') test ${state} = inactive || ${starts} ;;
        daemon-reload) ;;
        *) echo "unexpected: systemctl $*" ;;
      esac`,
    });
  }

  test.each([
    ['a first installation', '', {}],
    ['an installation into an image', '', { booted: false }],
    ['an installation after a removal', '0.1.0-1', {}],
  ])('is printed on %s of the .deb', (_, former, host) => {
    expect(configured(former, host)).toContain(hint);
  });

  test.each([
    ['that runs and is not enabled', { state: 'active' }],
    ['that runs and is enabled', { state: 'active', enabled: true }],
    ['that is enabled and was stopped', { enabled: true }],
  ])('is not printed when upgrading an agent %s', (_, host) => {
    expect(configured('0.1.0-1', host)).toBe('');
  });

  test.each(['active', 'activating'])('is replaced by an error if an %s agent fails to restart', (state) => {
    const said = configured('0.1.0-1', { state, starts: false });
    expect(said).toMatch(/failed to start.*: systemctl status etcd-agent$/m);
    expect(said).not.toContain(hint);
  });
});

describe.each([
  { format: 'deb', script: 'prerm', removal: 'remove', upgrade: 'upgrade' },
  { format: 'rpm', script: 'postun', removal: '0', upgrade: '1' },
])('the $script of the coordinator’s .$format', ({ format, script, removal, upgrade }) => {
  const removed = (state, how) =>
    run(scriptsOf(coordinator, format)[script].replaceAll('/var/lib/etcd-coordinator', state), [how]);

  test('keeps the CA on removal and prints how to delete it', () => {
    const state = mkdtempSync(join(work, 'state-'));
    const key = join(state, 'ca', 'etcd.key');
    mkdirSync(join(state, 'ca'));
    writeFileSync(key, 'a key');
    const said = removed(state, removal);
    expect(said).toContain(`Kept: ${state}, which contains the CA keys`);
    expect(said).toMatch(new RegExp(`: rm -rf ${state}$`, 'm'));
    expect(readFileSync(key, 'utf8')).toBe('a key');
  });

  test('mentions only per-user state directories on removal if the system-wide state directory does not exist', () => {
    const said = removed(join(work, 'none'), removal);
    expect(said).not.toContain(work);
    expect(said).toContain('in .local/state/etcd-coordinator');
  });

  test('prints nothing on upgrade', () => {
    expect(removed(mkdtempSync(join(work, 'state-')), upgrade)).toBe('');
  });
});
