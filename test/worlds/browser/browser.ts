/** Opens the page in Chromium and records forbidden behaviour. */
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { chromiumBinary, chromiumEnvironment } from './chromium.js';

export interface OpenPage {
  readonly page: Page;
  /** Requests to other origins, CSP violations, uncaught exceptions and dialogs. */
  readonly forbiddenEvents: readonly string[];
}

export const desktopViewport = { width: 1280, height: 800 } as const;

/** Timeout for a stuck test, not a performance requirement. */
const waitMsMax = 90_000;

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: chromiumBinary(),
    env: chromiumEnvironment(),
    args: [
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--disable-quic',
      '--disable-gpu',
      '--font-render-hinting=none',
      '--disable-lcd-text',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
}

export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<OpenPage> {
  const context = await browser.newContext({
    viewport: desktopViewport,
    timezoneId: 'UTC',
    reducedMotion: 'reduce',
    permissions: ['clipboard-read', 'clipboard-write'],
    ...options,
  });
  context.setDefaultTimeout(waitMsMax);
  const page = await context.newPage();
  const forbiddenEvents: string[] = [];
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin)
      forbiddenEvents.push(`request: ${request.url()}`);
  });
  page.on('pageerror', (error) => forbiddenEvents.push(`exception: ${error.message}`));
  page.on('dialog', (dialog) => {
    forbiddenEvents.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  await page.exposeFunction('reportViolation', (directive: string) =>
    forbiddenEvents.push(`CSP: ${directive}`),
  );
  await page.addInitScript(
    `addEventListener('securitypolicyviolation', (event) => reportViolation(event.violatedDirective))`,
  );
  await page.goto(url);
  return { page, forbiddenEvents };
}
