/** The page of `coordinator ui` in real Chromium follows a real cluster through faults, without being reloaded. */
import type { Page } from 'playwright-core';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { describeOutcome, type RunningProgram, type TestNode, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { launchBrowser, openPage } from '../worlds/browser/browser.js';
import { injectedMarkup } from '../worlds/browser/samples.js';
import { powerOff, wipeDataDir } from '../worlds/loopback/faults.js';
import type { HealingWorld } from '../worlds/loopback/healing-world.js';
import { NetworkPartitions } from '../worlds/loopback/partitions.js';

let partitions: NetworkPartitions;
let world: HealingWorld;
let ui: RunningProgram;
let page: Page;
let forbiddenEvents: readonly string[];

/** Waits for an element, and reports the page's text if it does not appear. */
async function shows(selector: string, hasText: string | RegExp = ''): Promise<void> {
  try {
    await page.locator(selector, { hasText }).first().waitFor({ state: 'attached' });
  } catch (cause) {
    throw new Error(`no ${selector} with "${hasText}" in:\n${await page.textContent('body')}`, { cause });
  }
}

const member = ({ name }: TestNode) => `.member[data-node="${name}"]`;
const drawn = ({ name }: TestNode) => `.drawing .node[data-node="${name}"]`;

async function showsHealthy(): Promise<void> {
  await shows('#health.good', 'Healthy');
  await shows('#tolerance.good', '1 more failure');
  await shows('.drawing:not(:has(.side, .edge:not(.up), .node:not(.good))):has(.node.leader)');
}

describe.runIf(needs('chromium'))('the web status page with a real cluster', () => {
  beforeAll(async () => {
    partitions = await NetworkPartitions.start();
    world = partitions.world;
    ui = world.cluster.startCoordinator(['ui'], { timeoutMs: 900_000 });
    const browser = await launchBrowser();
    const link = await waitFor('the link', () => /^(http\S+)\n/.exec(ui.stdout())?.[1], 60_000);
    ({ page, forbiddenEvents } = await openPage(browser, link));
    return async () => {
      ui.kill('SIGKILL');
      await browser.close();
      await partitions.close();
    };
  });

  afterEach(() => expect(forbiddenEvents, 'foreign requests, CSP violations and exceptions').toEqual([]));

  test('shows a healthy cluster with its leader, databases, certificates and history', async () => {
    await showsHealthy();
    await shows(`${drawn(await world.leader())}.leader`);
    expect(await page.locator('.drawing .edge').count()).toBe(3);
    for (const node of world.nodes) await shows(`${member(node)} .database`, /iB .*of .*GiB/);
    await shows('#certificates .badge:not(li *)', /\d+ days/);
    for (const node of world.nodes) await shows(`${member(node)} .latency`, /\d ms/);
    await shows('#timeline .entry', 'bootstrap');
  });

  test('shows HTML in cluster data as plain text', async () => {
    // The pause also keeps the wipe in the next test visible for as long as that test needs.
    const paused = await world.cluster.coordinator([
      'heal',
      'pause',
      '--for',
      '1h',
      '--reason',
      injectedMarkup,
    ]);
    expect(paused.code, describeOutcome(paused)).toBe(0);
    await shows('.problem.note', injectedMarkup);
    await shows('#agents.paused');
    expect(await page.locator('main img, main script, #injected').count()).toBe(0);
  });

  test('shows a wiped member as degraded, then shows its repair once the heal resume command copied from the page is run', async () => {
    const [node] = (await world.followers()) as [TestNode];
    const oldId = await world.memberId(node);
    await wipeDataDir(node, 'killed');
    await shows('#health.warn', 'Degraded');
    await shows('#tolerance.warn', '0 more failures');
    await shows(`${drawn(node)}.bad`);

    await shows('.problem:first-child[data-problem=dataMissing]', node.name);
    await page
      .locator('.problem:first-child')
      .getByRole('button', { name: /^Copy .* heal resume$/ })
      .press('Enter');
    await shows('.command', 'Copied');
    const copied = await page.evaluate<string>('navigator.clipboard.readText()');
    expect(copied).toMatch(/^coordinator (--state \S+ )?heal resume$/);
    const resumed = await world.cluster.coordinator(copied.split(' ').slice(1));
    expect(resumed.code, describeOutcome(resumed)).toBe(0);

    await shows('#timeline .entry[data-rule=rejoinDataGone]', new RegExp(`Started a repair.*${node.name}`));
    await shows('#timeline .entry', 'Completed the repair');
    const newId = await world.memberId(node);
    expect(newId).not.toBe(oldId);
    await shows(member(node), newId);
    await showsHealthy();
  });

  test('marks the links of a network-partitioned node as down, and advises checking its network', async () => {
    const [node] = (await world.followers()) as [TestNode];
    partitions.isolate(node);
    await shows('#network', 'Partitioned: 2 + 1');
    await shows('#network li', new RegExp(`partition: ${node.name}$`));
    await shows('#health.warn', 'Degraded');
    await expect.poll(() => page.locator('.drawing .edge.down').count(), { timeout: 60_000 }).toBe(2);
    await shows('.problem:first-child[data-problem=memberIsolated] .step', `on ${node.name}, `);
    await shows(`${member(node)}:first-child`);
    await shows('#agents.bad .detail', new RegExp(`^${node.name}: `));
    partitions.healAll();
    await showsHealthy();
    await shows('#timeline .entry[data-rule=recovery]', node.name);
  });

  test('shows a lost quorum and how to recover, as does status --watch', async () => {
    const lost = world.nodes.slice(1);
    await Promise.all(lost.map(powerOff));
    const watch = world.cluster.startCoordinator(['status', '--watch', '-o', 'json']);
    onTestFinished(() => watch.kill('SIGKILL'));
    await shows('#health.bad', 'No quorum');
    await shows('#tolerance.bad');
    for (const node of lost) await shows(`${drawn(node)}.bad`, 'unreachable');
    await shows('#agents.bad .detail', /^etcd1, etcd2: /);
    await shows(`${member(world.nodes[0]!)}:last-child`);
    await shows('.problem:first-child[data-problem=hostDown] code', /recover --without etcd1 etcd2$/);
    await expect.poll(() => page.title(), { timeout: 60_000 }).toMatch(/^No quorum/);
    await waitFor('exit code 4 in the pipe', () => watch.stdout().includes('"exitCode":4}\n'), 60_000);
  });

  test('marks its data as stale when the server stops', async () => {
    expect(await page.getByRole('alert').count()).toBe(0);
    ui.kill('SIGINT');
    await ui.ended;
    await shows('[role=alert]', 'stale');
    await shows('#freshness', 'Stale');
    await shows('#health.unknown', 'Last known: No quorum');
  });
});
