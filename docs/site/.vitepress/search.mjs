// SPDX-License-Identifier: MPL-2.0
// Ranking of search results. VitePress sends these functions to the browser as source text, so they cannot use outer variables.

/** MiniSearch's index options. An identifier such as `NOMAD_ADDR` is indexed both whole and by its parts. */
export const indexOptions = {
  tokenize: (text) =>
    text.split(/(?:(?!_)[\n\r\p{Z}\p{P}])+/u).flatMap((word) => {
      return word.includes('_') ? [word, ...word.split('_')] : [word];
    }),
};

/** MiniSearch's query options. */
export const searchOptions = {
  // The manual writes these compounds as two words.
  tokenize: (text) =>
    text.replace(/\b(health(?=check)|load(?=balanc))/gi, '$1 ').split(/(?:(?!_)[\n\r\p{Z}\p{P}])+/u),
  combineWith: 'AND',
  // All terms must match, so drop the filler words of queries such as "how do I view the logs".
  // Terms match as prefixes, so without its "-ing", "alerting" also finds "alerts". "monitoring" stays whole, because `monitor` is a command.
  processTerm: (term) =>
    /^(a|an|the|my|i|s|how|do|does|can|is|to|into|view|which|what|where|why)$/i.test(term)
      ? null
      : term.toLowerCase().replace(/^([a-z]{4,})(?<!gg|nn|pp|tt|monitor)ing$/, '$1'),
  prefix: true,
  // In a short word, one changed letter makes a different term: "mtls" and "tls".
  fuzzy: (term) => (term.length > 5 ? 0.2 : false),
  boost: { title: 4, text: 1, titles: 2 },
  // The top of a page ranks above its sections. Guides rank above index pages, the reference and internals.
  boostDocument: (id, _term, { titles }) => {
    const top = titles.length === 0 ? 2 : 1;
    const secondary = /\/(#|(reference|project|adr)\/|(compatibility|performance|reliability)\.html)/;
    return secondary.test(id) ? 0.35 * top : top;
  },
};
