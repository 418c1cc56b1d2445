/** The location of the browser for the tests of the page. `npm run test:all` installs it. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';

export const chromiumHome = join(repoRoot, '.cache', 'chromium');

export function chromiumBinary(home = chromiumHome): string {
  return join(home, 'usr', 'lib', 'chromium', 'chromium-headless-shell');
}

/** Selects the libraries and fonts that were unpacked with the browser, and keeps the font cache next to them. */
export function chromiumEnvironment(home = chromiumHome): Record<string, string> {
  const libraries = [join(home, 'usr', 'lib'), join(home, 'lib')]
    .filter((parent) => existsSync(parent))
    .flatMap((parent) => readdirSync(parent).map((name) => join(parent, name)))
    .filter((path) => /-linux-gnu\w*$/.test(path))
    .flatMap((path) => [path, join(path, 'pulseaudio')]);
  return {
    LD_LIBRARY_PATH: libraries.join(':'),
    FONTCONFIG_FILE: join(home, 'fonts.conf'),
    XDG_CACHE_HOME: home,
  };
}

/** The reason why browser tests cannot run on this machine, if there is one. */
export function browserUnavailable(): string | undefined {
  return existsSync(chromiumBinary())
    ? undefined
    : 'Chromium is not installed; npm run test:all needs apt and a Debian mirror for that';
}
