// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { CoreOptions } from '../core/options.ts';
import type { SearchOptions } from './options.ts';

/** The server's services and settings that the RPC endpoints for prefix and fuzzy search use. */
export interface SearchEndpointContext extends CoreContext {
  readonly options: CoreOptions & { readonly search: SearchOptions };
}
