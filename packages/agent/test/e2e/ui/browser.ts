// SPDX-License-Identifier: MPL-2.0
// The browser for the web UI tests: Debian's Chromium.

import { existsSync } from 'node:fs';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';

/** The headless shell needs far less CPU than the full browser, which is the fallback. */
export const chromiumPath = ['/usr/bin/chromium-headless-shell'].find(existsSync) ?? '/usr/bin/chromium';
export const hasBrowser = existsSync(chromiumPath);

/** A browser viewport size in CSS pixels. */
export interface Viewport {
  readonly width: number;
  readonly height: number;
}
export const desktop: Viewport = { width: 1440, height: 900 };
export const phone: Viewport = { width: 390, height: 844 };

/** A headless Chromium that records script errors, Content Security Policy violations and requests to other hosts. */
export class TestBrowser {
  readonly #browser: Browser;
  readonly #origin: string;
  /** Script errors, Content Security Policy violations and requests to other hosts. */
  readonly errors: string[] = [];

  private constructor(browser: Browser, origin: string) {
    this.#browser = browser;
    this.#origin = origin;
  }

  /** Launches the browser for the agent at this origin. */
  static async start(origin: string, executablePath = chromiumPath): Promise<TestBrowser> {
    const browser = await chromium.launch({
      executablePath,
      // Keep Chromium from contacting its vendor's services.
      args: [
        '--no-sandbox',
        '--disable-gpu',
        '--disable-background-networking',
        '--disable-component-update',
      ],
    });
    return new TestBrowser(browser, origin);
  }

  /**
   * Creates a browser context. `origins` lists the origins that pages may contact, instead of the agent's. Relative
   * URLs resolve against the first.
   */
  async context(
    of: { readonly view?: Viewport; readonly dark?: boolean; readonly origins?: readonly string[] } = {},
  ): Promise<BrowserContext> {
    const { origins = [this.#origin] } = of;
    const context = await this.#browser.newContext({
      viewport: of.view ?? desktop,
      colorScheme: of.dark ? 'dark' : 'light',
      baseURL: origins[0] ?? '',
      reducedMotion: 'reduce',
      timezoneId: 'UTC',
      // The browser doesn't trust a test cluster's CA.
      ignoreHTTPSErrors: true,
    });
    context.on('request', (request) => {
      const url = request.url();
      if (!origins.some((origin) => url.startsWith(origin)) && !url.startsWith('data:'))
        this.errors.push(`request to ${url}`);
    });
    context.on('page', (page) => this.#listen(page));
    return context;
  }

  #listen(page: Page): void {
    page.on('pageerror', (error) => this.errors.push(`${page.url()}: ${error.stack ?? error.message}`));
    page.on('console', (message) => {
      // The browser also logs 403 and 404 responses, which the page already handles.
      if (message.type() === 'error' && !/Failed to load resource/.test(message.text()))
        this.errors.push(`${page.url()}: ${message.text()}`);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}
