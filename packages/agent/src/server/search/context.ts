// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { CoreOptions } from '../core/options.ts';
import type { SearchOptions } from './options.ts';

/** Dependencies of the search endpoints. */
export interface SearchEndpointContext extends CoreContext {
  readonly options: CoreOptions & { readonly search: SearchOptions };
}
