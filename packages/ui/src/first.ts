// SPDX-License-Identifier: MPL-2.0
// A tiny entry point that starts prefetching, usually before the main bundle has loaded.

import { prefetch } from './app/session/early.ts';

prefetch(new URL('..', import.meta.url), location);
