// SPDX-License-Identifier: MPL-2.0
// A tiny entry point that starts prefetching, usually before the main bundle has loaded.

import { askEarly } from './app/session/early.ts';

askEarly(new URL('..', import.meta.url), location);
