/** Regenerates the README's screenshot from a real playground, in which a wiped member waits for healing to resume. */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeOutcome, programPaths, repoRoot, runProgram, startProgram } from '../../support/programs.js';
import { waitFor } from '../../support/wait.js';
import { launchBrowser, openPage } from './browser.js';
import './install.js';

const target = join(repoRoot, 'docs', 'images', 'ui.png');
const home = mkdtempSync(join(tmpdir(), 'screenshot-'));
const dir = ['--dir', join(home, 'playground')];
const topology = join(home, 'playground', 'cluster.yaml');
const env = {
  COORDINATOR_STATE: join(home, 'playground', 'coordinator'),
  ETCD_BIN: process.env.ETCD_BIN ?? join(repoRoot, '.cache', 'etcd', 'bin', 'etcd'),
};

try {
  await coordinator('playground', 'up', '--detach', ...dir);
  appendFileSync(topology, 'snapshots: { every: 1m }\n');
  await coordinator('apply', '-f', topology, '--yes');
  // etcd refuses to add a member until its peers have been connected for 5 seconds.
  await sleep(6_000);
  await coordinator('playground', 'break', 'follower', '--wipe', ...dir);
  await capture();
  process.stdout.write(`${target}\n`);
} finally {
  await coordinator('playground', 'down', ...dir);
  rmSync(home, { recursive: true });
}

async function coordinator(...args: string[]): Promise<void> {
  const outcome = await runProgram(programPaths.coordinator, args, { env });
  if (outcome.code !== 0) throw new Error(`coordinator ${args.join(' ')} ${describeOutcome(outcome)}`);
}

async function capture(): Promise<void> {
  const browser = await launchBrowser();
  const ui = startProgram(programPaths.coordinator, ['ui'], { env });
  try {
    const link = await waitFor('the link', () => /^(http\S+)\n/.exec(ui.stdout())?.[1]);
    const { page } = await openPage(browser, link);
    await page.waitForSelector('#backups .good');
    await page.waitForSelector('#members .delay >> nth=2');
    await coordinator('heal', 'pause', '--for', '1h', '--reason', 'maintenance');
    await coordinator('playground', 'break', 'follower', '--wipe', '--no-follow', ...dir);
    await page.waitForSelector('[data-problem=dataMissing]:has-text("WAL is missing")');
    await page.waitForSelector('.drawing .edge:not(.up) >> nth=1', { state: 'attached' });
    await page.waitForSelector('.strip rect.warn');
    await page.screenshot({ path: target });
  } finally {
    ui.kill('SIGINT');
    await browser.close();
  }
}
