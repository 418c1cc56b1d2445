/** The layout, accessibility and staleness of the page, with sample documents from the real server. */
import { type LiveStatusDocument, loadUiServer } from '@etcd-agent/coordinator';
import axe from 'axe-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { needs } from '../tools/needs.js';
import { desktopViewport, launchBrowser, openPage } from '../worlds/browser/browser.js';
import { injectedMarkup, pageSamples } from '../worlds/browser/samples.js';

type Name = keyof typeof pageSamples;
const names = Object.keys(pageSamples) as Name[];
const phone = { width: 320, height: 700 };
let browser: Browser;

/** `show` sends a sample and waits until the page has drawn it. */
async function open(options: BrowserContextOptions = {}) {
  const { startUiServer, readPageAssets } = await loadUiServer();
  const listeners = new Set<(document: LiveStatusDocument) => void>();
  const subscribe = (listener: (document: LiveStatusDocument) => void) => {
    listeners.add(listener);
    listener({ ...pageSamples.starting, staleAfterMs: 3_600_000 });
    return () => void listeners.delete(listener);
  };
  const server = await startUiServer({ port: 0, assets: await readPageAssets(), source: { subscribe } });
  const { page, forbiddenEvents } = await openPage(browser, server.newLink(), options);
  onTestFinished(async () => {
    await page.context().close();
    await server.close();
    expect(forbiddenEvents).toEqual([]);
  });
  await expect.poll(() => listeners.size, { timeout: 60_000 }).toBe(1);
  const show = async (name: Name, staleAfterMs = 3_600_000) => {
    const { cluster, ...rest }: LiveStatusDocument = pageSamples[name];
    for (const send of listeners)
      send({ ...rest, staleAfterMs, cluster: cluster && { ...cluster, id: name } });
    await page.waitForSelector(cluster ? `.cluster-id:text-is("etcd cluster ${name}")` : '.placeholder', {
      state: 'attached',
    });
  };
  return { page, show };
}

/** Lists the elements whose content is wider or higher than they are. */
function overflowing(page: Page, selector: string, side: 'Width' | 'Height'): Promise<string[]> {
  return page.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})]
    .filter((each) => each.scroll${side} > each.client${side} + 1)
    .map((each) => each.closest('[id]')?.id ?? each.tagName)`);
}

describe.runIf(needs('chromium'))('the web status page with sample cluster states', () => {
  beforeAll(async () => {
    browser = await launchBrowser();
    return () => browser.close();
  });

  test('every state fits one desktop screen, and the width of a phone', async () => {
    const { page, show } = await open();
    for (const viewport of [desktopViewport, phone]) {
      await page.setViewportSize(viewport);
      for (const name of names) {
        await show(name);
        expect(await overflowing(page, 'html, .answer, .word, .panel, .panel-body', 'Width'), name).toEqual(
          [],
        );
        const whole =
          name === 'longText' ? 'html' : 'html, :is(#problems, #members, #network, #backups) .panel-body';
        if (viewport === desktopViewport) expect(await overflowing(page, whole, 'Height'), name).toEqual([]);
      }
    }
  });

  test('the verdict, the cause, its consequence, the action and its alternatives come before the members', async () => {
    const { page, show } = await open();
    await show('noQuorum');
    expect(await page.textContent('#problems')).toMatch(
      /etcd2, etcd3: the host is down.*Clients cannot read or write.*Nextbring.*Orif the hosts are lost/s,
    );
    expect(await page.locator('#problems code').allInnerTexts()).toEqual([
      'coordinator recover --without etcd2 etcd3',
    ]);
    await show('writesFail');
    expect(await page.textContent('#health.bad')).toContain('Writes fail');
    const top = async (selector: string) => (await page.locator(selector).boundingBox())!.y;
    for (const viewport of [desktopViewport, phone]) {
      await page.setViewportSize(viewport);
      expect(await top('#health')).toBeLessThan(await top('.problem.critical'));
      expect(await top('.problem.note')).toBeLessThan(await top('#members'));
    }
    await show('healthy');
    expect(await page.locator('#problems').count()).toBe(0);
  });

  test('the cluster diagram shows every member, the leader, learners, one-way link failures and partitions', async () => {
    const { page, show } = await open();
    const counts = (...selectors: string[]) =>
      Promise.all(selectors.map((each) => page.locator(`.drawing ${each}`).count()));
    await show('oneWay');
    expect(await counts('.node', '.leader', '.learner', '.oneWay', '.side')).toEqual([5, 1, 1, 2, 0]);
    await show('nineSplit');
    expect(await counts('.node', '.edge', '.down', '.side')).toEqual([9, 36, 20, 2]);
  });

  test('a host that is off is the first member, and the only one that is marked', async () => {
    const { page, show } = await open();
    await show('hostOff');
    expect(await page.locator('.member h3').allInnerTexts()).toEqual(['etcd3', 'etcd1', 'etcd2']);
    expect(await page.locator('.member:has(.bad) h3').allInnerTexts()).toEqual(['etcd3']);
    expect(await page.textContent('#agents.bad .detail')).toMatch(/^etcd3: /);
    expect(await page.textContent('.entry[data-rule=recovery]:has(.good)')).toContain('Member outage ended');
    await show('noQuorum');
    expect(await page.locator('.member h3').allInnerTexts()).toEqual(['etcd2', 'etcd3', 'etcd1']);
  });

  test("the diagram's labels are at least 11 pixels high and do not overlap, however long the problems are", async () => {
    const { page, show } = await open();
    const illegible = (): Promise<string[]> =>
      page.evaluate(`[...document.querySelectorAll('.drawing text')].filter((label, _, all) => {
        const a = label.getBoundingClientRect();
        const overlaps = all.filter((other) => other.parentNode !== label.parentNode)
          .map((other) => other.getBoundingClientRect())
          .some((b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom);
        return overlaps || parseFloat(getComputedStyle(label).fontSize) * label.getScreenCTM().a < 11;
      }).map((label) => label.textContent)`);
    for (const name of names) {
      await show(name);
      await expect.poll(illegible, { message: name, timeout: 10_000 }).toEqual([]);
    }
  });

  test('a small database shows its sizes instead of an empty bar', async () => {
    const { page, show } = await open();
    await show('two');
    expect(await page.textContent('.database')).toBe('3 MiB · 1 MiB in use · <1% of 2 GiB');
    expect(await page.locator('.meter, .key').count()).toBe(0);
    await show('healthy');
    expect(await page.locator('.meter').count()).toBe(3);
  });

  test('the strip and the timeline show the same outages in the same colors', async () => {
    const { page, show } = await open();
    const rows = page.locator('.entry[data-rule=outage]');
    await show('afterOutages');
    expect(await page.textContent('.strip figcaption')).toContain('2 unplanned outages');
    for (const [tone, count] of Object.entries({ bad: 1, warn: 1, paused: 2 })) {
      expect(await page.locator(`.strip rect.${tone}:visible`).count(), tone).toBe(count);
      expect(await rows.locator(`.shape.${tone}`).count(), tone).toBe(count);
    }
    expect(await page.textContent('.strip rect.bad')).toMatch(/^03:12:40: the cluster .* 14 to 20 s.*disk/i);
    expect(await rows.nth(1).textContent()).toMatch(/^03:12:40Cluster outage .* 14 to 20 s.*disk/);
    expect(await rows.locator('.kind').count()).toBe(0);
    await show('noQuorum');
    expect(await rows.locator('.kind').allInnerTexts()).toEqual(['ongoing']);
    await show('healthy');
    expect(await page.textContent('.strip figcaption')).toContain('No unplanned outage recorded');
  });

  test('shows HTML in cluster data as plain text, and loads nothing from other sites', async () => {
    const { page, show } = await open();
    await show('longText');
    for (const part of ['#timeline', '.cause h3', '.evidence', '.step code'])
      expect(await page.textContent(part)).toContain(injectedMarkup);
    expect(await page.locator('main img, main script, #injected').count()).toBe(0);
  });

  test('every member shows its latency, and a slow member also shows the cause and the figure', async () => {
    const { page, show } = await open();
    await show('slow');
    expect(await page.locator('.member .delay').allInnerTexts()).toEqual(['302 ms', '2.1 ms', '2.1 ms']);
    expect(await page.textContent('.member[data-node=etcd2]')).toMatch(
      /Slow.*load · a WAL sync takes 302 ms/s,
    );
    expect(await page.textContent('main')).toMatch(/Degraded.*etcd2: clients send more requests/s);
  });

  test('healthy certificates take one line until details are requested, and problems are always listed', async () => {
    const { page, show } = await open();
    const rows = page.locator('#certificates li:visible');
    await show('neglected');
    expect(await rows.first().textContent()).toContain('Expired');
    await show('healthy');
    expect(await rows.count()).toBe(0);
    await page.getByRole('button', { name: 'Details', expanded: false }).click();
    expect(await rows.first().textContent()).toContain('kube-apiserver');
  });

  for (const colorScheme of ['light', 'dark'] as const)
    test(`axe finds no contrast or other accessibility fault: ${colorScheme}`, async () => {
      const { page, show } = await open({ colorScheme });
      await page.evaluate(axe.source);
      for (const name of names) {
        await show(name);
        const { violations } = await page.evaluate<axe.AxeResults>(
          `axe.run({ preload: false, resultTypes: ['violations'] })`,
        );
        expect(
          violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`)),
          name,
        ).toEqual([]);
      }
    });

  test('the keyboard selects the theme and filters the timeline, and motion can be reduced', async () => {
    const { page, show } = await open({ colorScheme: 'light', reducedMotion: 'no-preference' });
    await show('repairing');
    const background = () => page.evaluate<string>('getComputedStyle(document.body).backgroundColor');
    const light = await background();
    for (const key of ['Tab', 'Tab', 'Tab', 'Space']) await page.keyboard.press(key);
    await page.getByRole('button', { name: 'Dark', pressed: true }).waitFor();
    expect(await background()).not.toBe(light);

    await page.getByRole('button', { name: 'Operators' }).press('Enter');
    await page.getByRole('button', { name: 'Operators', pressed: true }).waitFor();
    expect(await page.locator('.entry strong').allInnerTexts()).toEqual(['restart', 'bootstrap']);

    const animations = () => page.evaluate<number>('document.getAnimations().length');
    expect(await animations()).toBeGreaterThan(0);
    await page.emulateMedia({ reducedMotion: 'reduce' });
    expect(await animations()).toBe(0);
  });

  test('marks its data as stale while the server stays connected but sends no updates', async () => {
    const { page, show } = await open();
    await show('healthy', 1_500);
    await page.locator('#health.unknown', { hasText: 'Last known: Healthy' }).waitFor();
    await show('two');
    expect(await page.locator('#health.good, [role=alert]').allInnerTexts()).toEqual([
      expect.stringContaining('Healthy'),
    ]);
  });
});
