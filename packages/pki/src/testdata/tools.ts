/** Test helper that runs real openssl and cfssl in a scratch directory. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach } from 'vitest';

const repositoryRoot = fileURLToPath(new URL('../../../../', import.meta.url));
const cfsslPath = resolve(repositoryRoot, process.env.ETCD_AGENT_TEST_CFSSL ?? '.cache/cfssl/usr/bin/cfssl');

const dir = join(tmpdir(), `pki-interop-${process.pid}`);

/**
 * Registers hooks that create and remove the scratch directory. Every test file that uses the directory must call this,
 * because the module is loaded only once per process.
 */
export function useScratchDirectory(): void {
  beforeAll(() => void mkdirSync(dir, { recursive: true }));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
}

/** Writes a scratch file and returns its path. */
export function writeScratchFile(name: string, content: string | object): string {
  const path = join(dir, name);
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

export function readScratchFile(name: string): string {
  return readFileSync(join(dir, name), 'utf8');
}

/** Runs openssl in the scratch directory and returns its output. On failure, throws with its error output. */
export function openssl(...args: string[]): string {
  return execFileSync('openssl', args, { cwd: dir, encoding: 'utf8', stdio: 'pipe' });
}

/** EL 8 and Ubuntu 20.04 have OpenSSL 1.1.1. */
export function isOpenssl1(): boolean {
  return openssl('version').startsWith('OpenSSL 1.');
}

/** Creates a fixture, or skips the test if openssl refuses to. For example, EL 9 disables SHA-1 signatures. */
export function createOrSkip<T>(skip: (why: string) => never, create: () => T): T {
  try {
    return create();
  } catch (error) {
    return skip(`this system's openssl cannot create a fixture: ${String(error).replaceAll('\n', ' ')}`);
  }
}

/** Skips the tests of the enclosing suite unless cfssl is installed. */
export function useCfssl(): void {
  beforeEach(({ skip }) => {
    if (!existsSync(cfsslPath)) skip('the setup did not install cfssl');
  });
}

/** Runs cfssl in the scratch directory and parses its JSON output. */
export function cfssl(...args: string[]): Record<string, unknown> {
  return JSON.parse(cfsslText(...args));
}

export function cfsslText(...args: string[]): string {
  return execFileSync(cfsslPath, args, { cwd: dir, encoding: 'utf8', stdio: 'pipe' });
}

/** Creates a CA with `cfssl gencert -initca`, then a leaf certificate with `cfssl gencert` and a signing configuration. */
export function gencert(files: { caCsr: string; config: string; csr: string; profile?: string }) {
  const ca = cfssl('gencert', '-initca=true', writeScratchFile('ca.json', files.caCsr)) as {
    cert: string;
    key: string;
  };
  const leaf = cfssl(
    ...[
      'gencert',
      '-ca',
      writeScratchFile('ca.pem', ca.cert),
      '-ca-key',
      writeScratchFile('ca-key.pem', ca.key),
    ],
    ...[
      '-config',
      writeScratchFile('config.json', files.config),
      ...(files.profile ? ['-profile', files.profile] : []),
    ],
    writeScratchFile('csr.json', files.csr),
  ) as { cert: string; key: string; csr: string };
  return { ca, leaf };
}
