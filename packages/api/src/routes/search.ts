// SPDX-License-Identifier: MPL-2.0
// Search over all kinds of objects.

import { Search_FuzzySearch, Search_PrefixSearch } from '../rpc/search.ts';
import { str, struct } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { body, json, type Security, smallBodyBytes, write } from './route.ts';

/** Request body of a search by ID prefix. */
export const SearchBody = struct('', { Prefix: str, Context: str });
/** Request body of a fuzzy search by name. Context is the type of object to search, or `all`. */
export const FuzzySearchBody = struct('', { Text: str, Context: str });

const search: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'expensive',
  audit: 'read',
};

/** HTTP route declarations for searching cluster objects by ID prefix or by fuzzy name match. */
export const searchRoutes = routeGroup('search', {
  prefix: forward({
    by: Search_PrefixSearch,
    methods: write,
    path: '/v1/search',
    request: body(SearchBody),
    response: json(Search_PrefixSearch.reply),
    security: search,
    args: ({ body }) => ({ Prefix: body.Prefix, Context: body.Context }),
  }),
  fuzzy: forward({
    by: Search_FuzzySearch,
    methods: write,
    path: '/v1/search/fuzzy',
    request: body(FuzzySearchBody),
    response: json(Search_FuzzySearch.reply),
    security: search,
    args: ({ body }) => ({ Text: body.Text, Context: body.Context }),
  }),
});
