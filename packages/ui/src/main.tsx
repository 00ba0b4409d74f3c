// SPDX-License-Identifier: MPL-2.0
// The web UI starts here.

import { render } from 'preact';
import { App, preloadPage } from './app/app.tsx';
import { loadInitialSession } from './app/initial-session.ts';
import { interceptLinks } from './app/location.ts';
import { prefetch } from './app/session/early.ts';
import { applyTheme } from './design/index.ts';
import { pages } from './pages/list.ts';
import { signInStrings } from './strings/frame.ts';

prefetch(new URL('..', import.meta.url), location);
applyTheme();
interceptLinks();
preloadPage(pages);
const container = document.getElementById('app');
// The agent may have to wait for the identity provider.
if (container && /[?&]code=/.test(location.search))
  render(
    <main class="sign-in-page">
      <p role="status">{signInStrings.waiting}</p>
    </main>,
    container,
  );
const entry = await loadInitialSession();
if (container) render(<App pages={pages} entry={entry} />, container);
