// SPDX-License-Identifier: MPL-2.0
// The web UI starts here.

import { render } from 'preact';
import { App, preloadPage } from './app/app.tsx';
import { interceptLinks } from './app/location.ts';
import { prefetch } from './app/session/early.ts';
import { loadInitialSession } from './app/initial-session.ts';
import { applyTheme } from './design/index.ts';
import { pages } from './pages/list.ts';

prefetch(new URL('..', import.meta.url), location);
applyTheme();
interceptLinks();
preloadPage(pages);
const container = document.getElementById('app');
const entry = await loadInitialSession();
if (container) render(<App pages={pages} entry={entry} />, container);
