// SPDX-License-Identifier: MPL-2.0
// Parses a YAML document in linear time, and stops as soon as it passes a limit. Pure.

import { Composer, CST, type Document, isScalar, Lexer, LineCounter, Parser, visit } from 'yaml';

/** Maximum number of keys and list items in a Compose file. Files with more are rejected. */
export const maxComposeEntries = 50_000;
/** Maximum depth of mappings and lists in a Compose file. Deeper files are rejected. */
export const maxComposeDepth = 100;

const tooLong = `it has more than ${maxComposeEntries} keys and list items: split it into several files`;
const tooDeep = `mappings and lists are nested deeper than ${maxComposeDepth} levels`;

/** The lexemes that begin or separate entries, and those that the lexer adds to the source's own. */
const entryIndicators = [':', '-', '?', ','];
const syntheticLexemes: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];

/** Throws the error for a problem at an offset of the source. */
type Fail = (offset: number, message: string) => never;

/** Parses a source's only document. `errorAt` gets a problem's place as `line:column`, and returns the error to throw. */
export function parseBoundedYaml(
  source: string,
  errorAt: (place: string, message: string) => Error,
): Document {
  const excess = findExcess(source);
  if (excess) {
    const before = source.slice(0, excess.offset);
    throw errorAt(`${before.split('\n').length}:${before.length - before.lastIndexOf('\n')}`, excess.problem);
  }
  const lines = new LineCounter();
  const fail: Fail = (offset, message) => {
    const { line, col } = lines.linePos(offset);
    throw errorAt(`${line}:${col}`, message);
  };
  // The library's own check for duplicates compares each key of a mapping with all earlier ones.
  const composer = new Composer({ merge: true, logLevel: 'error', uniqueKeys: false });
  const [document, second] = composer.compose(boundedTokens(source, lines, fail), true, source.length);
  if (!document) return fail(0, 'there is no YAML document');
  const [error] = document.errors;
  if (error) fail(error.pos[0], error.message.split('\n')[0] ?? '');
  checkUniqueKeys(document, fail);
  if (second)
    fail(
      second.range[0],
      'a second YAML document starts here: put each in its own file, and pass them all with -f',
    );
  return document;
}

/** Returns where YAML has too many keys, list items or open brackets. It takes a third of the time of parsing. */
function findExcess(source: string): { readonly offset: number; readonly problem: string } | undefined {
  let entries = 0;
  let offset = 0;
  let brackets = 0;
  let lastIndicator = '';
  for (const lexeme of source.length > maxComposeEntries ? new Lexer().lex(source) : []) {
    if (!syntheticLexemes.includes(lexeme)) offset += lexeme.length;
    if (lexeme === '[' || lexeme === '{') brackets += 1;
    else if (lexeme === ']' || lexeme === '}') brackets -= 1;
    if (brackets > maxComposeDepth) return { offset, problem: tooDeep };
    if (!entryIndicators.includes(lexeme)) continue;
    // A comma after a key only ends its entry.
    if (lexeme !== ',' || lastIndicator !== ':') entries += 1;
    if (entries > maxComposeEntries) return { offset, problem: tooLong };
    lastIndicator = lexeme;
  }
  return undefined;
}

function* boundedTokens(source: string, lines: LineCounter, fail: Fail): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(source)) {
    yield* parser.next(lexeme);
    const { stack } = parser;
    if (stack.length > maxComposeDepth && stack.filter(CST.isCollection).length > maxComposeDepth)
      fail(parser.offset, tooDeep);
  }
  yield* parser.end();
}

function checkUniqueKeys(document: Document, fail: Fail): void {
  visit(document, {
    Map: (_, { items }) => {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value)) fail(key.range?.[0] ?? 0, 'Map keys must be unique');
        seen.add(key.value);
      }
    },
  });
}
