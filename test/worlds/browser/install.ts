/**
 * Unpacks Debian's headless Chromium, the libraries that this machine lacks for it, and two fonts into .cache/chromium.
 * A failure is only a warning: the tests that need a browser are then skipped and named.
 */
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';
import { browserUnavailable, chromiumBinary, chromiumEnvironment, chromiumHome } from './chromium.js';

interface DebianPackages {
  missing(suite: string, packages: readonly string[]): Promise<string[]>;
  unpack(suite: string, packages: readonly string[]): Promise<string>;
  close(): void;
}

const browser = ['chromium-headless-shell', 'chromium-common'];
const fonts = ['fonts-inter', 'fonts-dejavu-core'];

/** Excludes the machine's fonts, so that text has the same size everywhere. */
const fontsConf = `<?xml version="1.0"?>
<fontconfig>
  <dir prefix="relative">usr/share/fonts</dir>
  <cachedir prefix="xdg">font-cache</cachedir>
  <alias><family>sans-serif</family><prefer><family>DejaVu Sans</family></prefer></alias>
  <alias><family>monospace</family><prefer><family>DejaVu Sans Mono</family></prefer></alias>
</fontconfig>
`;

if (browserUnavailable() !== undefined)
  await installChromium().catch((error: Error) => {
    process.stderr.write(`warning: cannot install Chromium: ${error.message}\n`);
  });

async function installChromium(): Promise<void> {
  const { ownArchive } = await import(join(repoRoot, 'scripts/setup/debian-mirror.mjs'));
  const { openPackages } = await import(join(repoRoot, 'scripts/setup/debian-packages.mjs'));
  const own: { suite: string } | undefined = ownArchive();
  if (own === undefined) throw new Error('this machine has no Debian mirror');
  const debian: DebianPackages = await openPackages([own]);
  try {
    const libraries = (await debian.missing(own.suite, browser)).filter((name) => name.startsWith('lib'));
    const files = await debian.unpack(own.suite, [...browser, ...fonts, ...libraries]);
    writeFileSync(join(files, 'fonts.conf'), fontsConf);
    execFileSync(chromiumBinary(files), ['--version'], { env: chromiumEnvironment(files), stdio: 'pipe' });
    rmSync(chromiumHome, { recursive: true, force: true });
    renameSync(files, chromiumHome);
  } finally {
    debian.close();
  }
}
