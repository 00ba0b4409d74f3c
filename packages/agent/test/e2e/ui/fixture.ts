// SPDX-License-Identifier: MPL-2.0
// The shared fixture and helpers of the web UI's browser checks.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { TestContext } from 'node:test';
import type { BrowserContext, Locator, Page } from 'playwright-core';
import type { TestAgent } from '../stage/stage.ts';
import type { TestBrowser, Viewport } from './browser.ts';

/** What every browser check receives: an agent with ACLs and sample jobs, tokens, and a signed-in browser. */
export interface UiFixture {
  readonly agent: TestAgent;
  readonly browser: TestBrowser;
  /** Secret ID of a management token. */
  readonly admin: string;
  /** Secret ID of a token that may only read jobs and nodes. */
  readonly reader: string;
  /** A browser context signed in as `admin`, shared by all checks. */
  readonly context: BrowserContext;
}

/** One named browser check of the web UI. */
export interface UiCheck {
  readonly name: string;
  /**
   * Runs in a second sequence, concurrently with the other checks. Use it for checks that mostly wait and don't affect
   * others.
   */
  readonly beside?: true;
  /** Runs first, while no other check changes the cluster. */
  readonly alone?: true;
  /** Runs only in the nightly suite. */
  readonly nightly?: true;
  readonly run: (stage: UiFixture, t: TestContext) => Promise<void>;
}

/** A browser tab that a check uses until it is disposed. */
export interface OpenTab extends AsyncDisposable {
  readonly page: Page;
}

/** Tabs that earlier checks have finished with. A new tab takes seconds to load and compile the UI and axe. */
const idleTabs = new WeakMap<BrowserContext, Page[]>();

/** Opens a UI path in a tab of the shared, signed-in browser. */
export async function open({ context }: UiFixture, path: string): Promise<OpenTab> {
  const idle = idleTabs.get(context) ?? [];
  idleTabs.set(context, idle);
  const used = idle.shift();
  const page = used ?? (await context.newPage());
  await (used ? visit(page, path) : page.goto(`/ui/${path}`));
  const release = async (): Promise<void> => {
    // The next check must not find this one's text, or have the pointer on a table.
    await visit(page, 'nowhere');
    await page.getByText('Page not found').first().waitFor();
    await page.mouse.move(0, 0);
    idle.push(page);
  };
  return { page, [Symbol.asyncDispose]: release };
}

/** Navigates within the UI without a page load, which is faster. */
export async function visit(page: Page, path: string): Promise<void> {
  await page.evaluate(
    `history.pushState(null, '', ${JSON.stringify(`/ui/${path}`)}); dispatchEvent(new Event('popstate'))`,
  );
}

/** Creates a separate browser context that is signed in with this secret ID. */
export async function signedInContext(
  { browser }: Pick<UiFixture, 'browser'>,
  secret: string,
  of: { readonly view?: Viewport; readonly dark?: boolean } = {},
): Promise<BrowserContext> {
  const context = await browser.context(of);
  const response = await context.request.put('/v1/acl/session', { data: { SecretID: secret } });
  assert.equal(response.status(), 200, await response.text());
  return context;
}

/** A page to visit and text that it must show. With `kind`, the page also gets an accessibility check under that name. */
export type PageVisit = readonly [path: string, text: string | RegExp, kind?: string];

/** Visits each page in turn and waits for its text. */
export async function visitPages(page: Page, stops: readonly PageVisit[]): Promise<void> {
  for (const [path, text, kind] of stops) {
    await visit(page, path);
    await page.getByText(text).first().waitFor();
    if (kind !== undefined) await assertAccessible(page, kind);
  }
}

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

interface Violation {
  readonly id: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

/** Asserts that axe-core finds no accessibility violations. It is slow, so call it once per kind of page. */
export async function assertAccessible(page: Page, what: string): Promise<void> {
  if (!(await page.evaluate('"axe" in globalThis'))) await page.evaluate(axe);
  const found = await page.evaluate(async () => {
    const { axe } = globalThis as unknown as {
      axe: { run: (options: object) => Promise<{ violations: readonly Violation[] }> };
    };
    return (await axe.run({ resultTypes: ['violations'] })).violations;
  });
  const told = found.map(
    ({ id, nodes }) =>
      `${id}: ${nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`).join('\n')}`,
  );
  assert.deepEqual(told, [], what);
}

/** Replaces an editor's text as a user does. Inserting many lines can exceed the timeout of `fill` on a busy machine. */
export async function replaceText(editor: Locator, text: string): Promise<void> {
  await editor.press('Control+a');
  await editor.page().keyboard.insertText(text);
}
