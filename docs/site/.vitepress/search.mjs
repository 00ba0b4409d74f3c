// SPDX-License-Identifier: MPL-2.0
// Ranking of search results. VitePress sends these functions to the browser as source text, so they cannot use outer variables.

/** MiniSearch's query options. */
export const searchOptions = {
  combineWith: 'AND',
  prefix: true,
  // In a short word, one changed letter makes a different term: "mtls" and "tls".
  fuzzy: (term) => (term.length > 5 ? 0.2 : false),
  boost: { title: 4, text: 1, titles: 2 },
  // Guides rank above the reference, and both rank above project history and internals.
  boostDocument: (id) => {
    if (/\/(project|adr)\//.test(id)) return 0.3;
    return /\/(reference\/|compatibility|performance|examples\/)/.test(id) ? 0.4 : 1;
  },
};
