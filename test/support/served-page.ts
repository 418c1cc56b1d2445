import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { startProgram } from './programs.js';
import { waitFor } from './wait.js';

/** Runs `ui` of an installed coordinator, and fetches the page and every file that it refers to. */
export async function expectServedPage(program: string): Promise<void> {
  const state = mkdtempSync(join(tmpdir(), 'served-page-'));
  writeFileSync(join(state, 'cluster.yaml'), '');
  const ui = startProgram(program, ['--state', state, 'ui'], { cwd: state });
  onTestFinished(() => {
    ui.kill('SIGKILL');
    rmSync(state, { recursive: true });
  });
  await waitFor('ui to start or fail', () => ui.stderr() !== '', 60_000);
  const link = await waitFor(`a link after: ${ui.stderr()}`, () => /^(http\S+)\n/.exec(ui.stdout())?.[1]);
  const signIn = await fetch(link, { redirect: 'manual' });
  const headers = { cookie: signIn.headers.get('set-cookie')!.split(';')[0]! };
  const get = async (file: string) => {
    const response = await fetch(new URL(`./${file}`, link), { headers });
    expect(response.status, file).toBe(200);
    return response.text();
  };
  const files = [...(await get('')).matchAll(/(?:src|href)="([^"]+)"/g)].map(([, file]) => file!);
  expect(files.toSorted()).toEqual(['icon.svg', 'page.css', 'page.js']);
  for (const file of files) expect(await get(file), file).not.toBe('');
}
